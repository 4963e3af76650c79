/**
 * What level 2 promises however small the budget is, without a word about budgets: a reply is that of a machine in which
 * the claims that have ended, and the attributes that are due, are gone.
 */
import type { Command } from '../../../src/machine/commands/command.js'
import { isHeld, type TwinAttribute, type TwinClaim, type TwinNames } from './twin-names.js'
import type { TwinSessions } from './twin-sessions.js'

/** Whether nothing that counts at the time `at` keeps this waiter from its names, or from its stored result. */
export function wouldHold(claim: TwinClaim, at: number, twin: TwinSessions): boolean {
  const { kind, options } = claim
  return claim.names.every((name) => {
    if (twin.answerFor(claim) !== undefined) return true
    const isStolen =
      options.steal && twin.evictions.some((each) => each.kind === 'steal' && each.name === name)
    const blocks = [twin.found(name, 'suspension'), isStolen ? undefined : twin.found(name, 'cooldown')]
    if (blocks.some((block) => block !== undefined && block.until > at)) return false
    const line = twin.waiters(name)
    const before = [...twin.holders(name), ...line.slice(0, line.indexOf(claim))].filter(
      (other) => !twin.isOver(other, at) && other.token !== options.upgradeToken,
    )
    if (before.some((other) => !isHeld(other) && other.names.length > 1)) return false
    if (kind === 'permits')
      return before.reduce((sum, { permits }) => sum + permits, claim.permits) <= claim.of
    return before.every((other) => kind === 'shared' && other.kind === 'shared')
  })
}

interface BeforeCommand {
  /** The tokens that had ended. */
  readonly ended: readonly number[]
  /** The stored results that had waiters. They count even if they are due. */
  readonly awaited: readonly TwinAttribute[]
}

/** The promise that this reply breaks, if any. */
export function brokenPromise(
  command: Command,
  reply: string,
  { ended, awaited }: BeforeCommand,
  twin: TwinNames,
): string | undefined {
  const isAccepted = /^(granted|queued|released|done)/.test(reply)
  const token =
    command.op === 'acquire' ? command.options.upgradeToken : 'token' in command ? command.token : 0
  if (isAccepted && command.op !== 'settle' && ended.includes(token))
    return 'a claim that has ended is not used again'
  const on = (name: string): TwinClaim[] => twin.claims.filter(({ names }) => names.includes(name))
  if (command.op === 'forceRelease' && command.token === 0 && isAccepted)
    if (twin.live(twin.holders(command.name)).length > 0) return 'a name that was taken has no holder'
  if (command.op !== 'acquire') return undefined
  if (ended.some((each) => reply.includes(` token ${each} `)))
    return 'a claim that has ended is not held again'
  const { names, mode, options } = command
  if (mode.kind === 'member') {
    const members = names.flatMap(on).filter(({ kind }) => kind === 'member')
    return isAccepted && twin.live(members).length < members.length ? 'a group counts no leftover' : undefined
  }
  const others = twin.live(names.flatMap((name) => [...twin.holders(name), ...twin.waiters(name)]))
  if (options.steal && reply.startsWith('queued') && others.some(isHeld)) return 'a steal leaves no holder'
  const hasAttribute = twin.nameAttributes.some(({ name, until }) => names.includes(name) && until > twin.at)
  const isRefused = ['TIMEOUT', 'CONFLICT', 'DEADLOCK'].includes(reply)
  const hasResult = reply === 'CONFLICT' && awaited.some(({ name }) => names.includes(name))
  const hasCause = names[0]!.endsWith('#running') || others.length > 0 || hasAttribute || hasResult
  return isRefused && !hasCause ? 'a name that only leftovers have is free' : undefined
}
