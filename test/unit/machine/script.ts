/**
 * Golden scenarios: prose, a line of dashes, then steps. `at 1500` begins an entry; each line after it is a command of
 * somebody: `alice acquires orders/42 wait=500`. Lines that begin with `|` are what came of it, written by the machine:
 * replies with `=`, events with `!`. `look <name>` shows a queue as it is after the entry.
 *
 *     acquires NAME… [shared] [permits=2/5] [steal] [reentrant] [wait= owner= priority= upgrades= lockDelay= minHold= print= data= label=]
 *     joins NAME [data=]        releases token= [successor= cooldown= result= keep=]        updates token= data=        downgrades token=
 *     forces NAME [token=]      asks NAME [token=]      suspends NAME [for=]      resumes NAME      with note=; _ is a blank
 *
 * Requests take slot 0 and the next seq in it, unless the line says `slot=` or `seq=`; `again` as last word repeats
 * what went before in that slot, seq and all.
 */

import type {
  Acquire,
  Command,
  CommandReply,
  EntryCommands,
  MachineEvent,
  Mode,
  Release,
  RequestId,
} from '../../../src/machine/commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import type { ClaimView } from '../../../src/machine/inspection/views.js'
import { CheckedMachine, EXCLUSIVE } from './commands.js'

interface Actor {
  readonly key: number
  session: number
  /** The newest seq of each slot. */
  readonly seqs: Map<number, number>
}

class Options {
  readonly #values: ReadonlyMap<string, string>

  constructor(words: readonly string[]) {
    const pairs = words.filter((word) => word.includes('=')).map((word) => word.split('='))
    this.#values = new Map(pairs.map(([option, value]) => [option!, value!.replaceAll('_', ' ')]))
  }

  has(...options: readonly string[]): boolean {
    return options.some((option) => this.#values.has(option))
  }

  text(option: string): string {
    return this.#values.get(option) ?? ''
  }

  number(option: string): number | undefined {
    const value = this.#values.get(option)
    return value === undefined ? undefined : Number(value)
  }
}

interface ScriptLine {
  readonly actor: string
  readonly verb: string
  readonly words: readonly string[]
  readonly options: Options
}

export function playScript(text: string): string {
  const [prose, script] = text.split(/^---$/m)
  if (script === undefined) throw new Error('a story has prose, a line ---, and steps')
  const lines = script.split('\n').filter((line) => line.trim() !== '' && !line.startsWith('|'))
  const stage = new Stage()
  const steps = lines.join('\n').split(/^(?=at )/m)
  return `${prose}---\n${steps.map((step) => stage.play(step.trim().split('\n'))).join('\n')}`
}

class Stage {
  readonly #machine = new CheckedMachine()
  readonly #actors = new Map<string, Actor>()

  play([head, ...body]: string[]): string {
    const at = Number(head!.replace('at ', ''))
    const said = body.filter((line) => !line.startsWith('look '))
    const lines = said.map(parse)
    const entry: EntryCommands = { at, commands: lines.map((line) => this.#command(line)) }
    const { replies, events } = this.#machine.apply(entry)
    replies.forEach((reply, i) => {
      if (reply.kind === 'opened') this.#actor(lines[i]!.actor).session = reply.session
    })
    const answered = said.flatMap((line, i) => [line, `| = ${inWords(replies[i]!)}`])
    const looks = body.filter((line) => line.startsWith('look '))
    const looked = looks.flatMap((line) => [line, `| ${this.#look(line.slice(5))}`])
    return `${[head, ...answered, ...events.map(eventInWords), ...looked].join('\n')}\n`
  }

  #actor(name: string): Actor {
    const known = this.#actors.get(name)
    if (known !== undefined) return known
    const actor = { key: this.#actors.size + 1, session: 0, seqs: new Map<number, number>() }
    this.#actors.set(name, actor)
    return actor
  }

  #command(line: ScriptLine): Command {
    const { key, session } = this.#actor(line.actor)
    switch (line.verb) {
      case 'opens':
        return {
          op: 'openSession',
          key,
          ttlMs: line.options.number('ttl') ?? 10_000,
          label: line.actor,
          principal: DEFAULT_PRINCIPAL,
        }
      case 'renews':
        return { op: 'keepAlive', session, key }
      case 'closes':
        return { op: 'closeSession', session, key }
      case 'raises':
        return { op: 'raiseFeatureLevel', level: line.options.number('level')! }
      default:
        return requestOf(line, this.#request(line))
    }
  }

  #request({ actor, verb, words, options }: ScriptLine): RequestId {
    const { key, session, seqs } = this.#actor(actor)
    const slot = options.number('slot') ?? 0
    const newest = seqs.get(slot) ?? 0
    const isRepeat = words.includes('again') || verb === 'cancels'
    const seq = options.number('seq') ?? (isRepeat ? newest : newest + 1)
    seqs.set(slot, Math.max(seq, newest))
    return { session, key, slot, seq }
  }

  #look(name: string): string {
    const view = this.#machine.name(name)
    if (view === undefined) return 'nobody'
    const holders = view.holders.map(
      (claim) => `${claim.sessionLabel} with token ${claim.token}${more(claim)}`,
    )
    const waiters = view.waiters.map((claim) => claim.sessionLabel)
    const members = view.members.map((claim) => `${claim.sessionLabel} ${claim.token}${more(claim)}`)
    const { suspension, storedResult } = view
    return [
      `held by ${holders.join(', ') || 'nobody'}; waiting: ${waiters.join(', ') || 'nobody'}`,
      ...(members.length === 0 ? [] : [`members: ${members.join(', ')}`]),
      ...(view.cooldownUntil === undefined ? [] : [`in cooldown until ${view.cooldownUntil}`]),
      ...(suspension === undefined
        ? []
        : [`suspended until ${suspension.until ?? 'resumed'}: ${suspension.note}`]),
      ...(storedResult === undefined
        ? []
        : [`result '${storedResult.data}' of token ${storedResult.token} until ${storedResult.until}`]),
    ].join('; ')
  }
}

function more({ permitNumbers, data, holdCount, mode }: ClaimView): string {
  const several = [
    mode.kind === 'shared' ? 'shared' : '',
    permitNumbers.length > 0 ? `permit numbers ${permitNumbers.join(' ')}` : '',
    data === '' ? '' : `'${data}'`,
    holdCount > 1 ? `held ${holdCount} times` : '',
  ].filter((each) => each !== '')
  return several.length === 0 ? '' : ` (${several.join(', ')})`
}

function requestOf({ verb, words, options }: ScriptLine, request: RequestId): Command {
  const token = options.number('token') ?? 0
  const name = words[0]!
  const note = options.text('note')
  switch (verb) {
    case 'cancels':
      return { op: 'cancel', ...request }
    case 'releases':
      return releaseOf(options, { ...request, token })
    case 'updates':
      return { op: 'update', ...request, token, data: options.text('data') }
    case 'downgrades':
      return { op: 'downgrade', ...request, token }
    case 'forces':
      return { op: 'forceRelease', ...request, name, token, note }
    case 'asks':
      return { op: 'requestRelease', ...request, name, token, note }
    case 'suspends':
      return { op: 'suspend', ...request, name, forMs: options.number('for'), note }
    case 'resumes':
      return { op: 'resume', ...request, name, note }
    case 'joins':
    case 'acquires':
      return acquireOf(verb, words, options, request)
    default:
      throw new Error(`nobody knows how to ${verb}`)
  }
}

function releaseOf(options: Options, request: RequestId & { token: number }): Release {
  const data = options.text('result')
  return {
    op: 'release',
    ...request,
    successor: options.number('successor') ?? 0,
    cooldownMs: options.number('cooldown') ?? 0,
    result: options.has('result') ? { result: data, resultTtlMs: options.number('keep')! } : undefined,
  }
}

function acquireOf(verb: string, words: readonly string[], said: Options, request: RequestId): Acquire {
  const flags = ['again', 'shared', 'steal', 'reentrant']
  return {
    op: 'acquire',
    ...request,
    names: words.filter((word) => !flags.includes(word)),
    mode: modeOf(verb, words, said),
    waitMs: said.number('wait'),
    label: said.text('label'),
    data: said.text('data'),
    options: {
      ...DEFAULT_ACQUIRE_OPTIONS,
      owner: said.text('owner'),
      reentrant: words.includes('reentrant'),
      priority: said.number('priority') ?? 0,
      steal: words.includes('steal'),
      upgradeToken: said.number('upgrades') ?? 0,
      lockDelayMs: said.number('lockDelay') ?? 0,
      minHoldMs: said.number('minHold') ?? 0,
      fingerprint: said.has('print') ? said.text('print') : undefined,
    },
  }
}

function modeOf(verb: string, words: readonly string[], options: Options): Mode {
  if (verb === 'joins') return { kind: 'member' }
  if (words.includes('shared')) return { kind: 'shared' }
  if (!options.has('permits')) return EXCLUSIVE
  const [permits, capacity] = options.text('permits').split('/').map(Number)
  return { kind: 'permits', permits: permits!, capacity: capacity! }
}

function parse(line: string): ScriptLine {
  const [actor, verb, ...rest] = line.trim().split(/\s+/)
  return {
    actor: actor!,
    verb: verb!,
    words: rest.filter((word) => !word.includes('=')),
    options: new Options(rest),
  }
}

function inWords(reply: CommandReply): string {
  switch (reply.kind) {
    case 'opened':
      return `opened session ${reply.session}, ttl ${reply.ttlMs}`
    case 'renewed':
      return `renewed, ttl ${reply.ttlMs}`
    case 'granted':
      return `granted claim ${reply.claim}, token ${reply.token}${permitNumbersInWords(reply.permitNumbers)}`
    case 'queued':
      return `queued claim ${reply.claim}`
    case 'refused':
      return `${reply.code}: ${reply.message}`
    case 'storedResult':
      return `found '${reply.data}', made under token ${reply.token}`
    case 'done':
      return `done, ${reply.count}`
    default:
      return reply.kind
  }
}

function permitNumbersInWords(permitNumbers: readonly number[] | undefined): string {
  return permitNumbers === undefined ? '' : `, permit numbers ${permitNumbers.join(' ')}`
}

function eventInWords(event: MachineEvent): string {
  if (event.kind === 'sessionEnded') return `| ! session ${event.session} ${event.reason}`
  if (event.kind === 'noticed') {
    const { kind, token, note } = event.notice
    return `| ! session ${event.session} is notified: token ${token} ${kind === 'lost' ? 'is lost' : 'is asked for'}: ${note}`
  }
  return `| ! claim ${event.claim} is decided: ${inWords(event.outcome)}`
}
