/** The part of the naive model that keeps the records of work, and reads those that release 0.9.0 has stored next to a key. */
import type {
  Acquire,
  Finish,
  ForgetResults,
  Principal,
  Settle,
} from '../../../src/machine/commands/command.js'
import { isAllowed } from './twin-access.js'
import type { TwinAttribute, TwinClaim } from './twin-names.js'
import { TwinResults } from './twin-results.js'

const UNKNOWN = '(unknown)'
const MISSING_IDS = ['', 'undefined', 'null', 'None', 'NaN', '<nil>', '[object Object]']

type TwinRecord = Pick<TwinAttribute, 'token' | 'data' | 'run'> & { readonly isMark?: boolean }

export class TwinOnce extends TwinResults {
  isSameWork(known: string | undefined, given: string | undefined): boolean {
    if (known === undefined || given === undefined) return false
    return known === given || (this.level >= 7 && [known, given].includes(''))
  }

  firstClaim(name: string): TwinClaim | undefined {
    return this.holders(name)[0] ?? this.waiters(name)[0]
  }

  settlement(name: string): TwinAttribute | undefined {
    const result = this.found(name, 'storedResult')
    return result?.fingerprint === '(settlement)' && result.until > this.at ? result : undefined
  }

  isMarked(key: string): boolean {
    const mark = `${key}#running`
    return this.holders(mark).length > 0 || (this.found(mark, 'cooldown')?.until ?? 0) > this.at
  }

  recordOf(key: string, priority = 0): TwinRecord | undefined {
    const own = this.found(key, 'storedResult')
    if (this.level < 7 || this.holders(key).length > 0 || (own && own.data !== UNKNOWN)) return own
    const settled = this.settlement(`${key}#settled`)
    if (settled !== undefined) return settled
    if (this.isMarked(key))
      return own ?? (priority === 255 ? undefined : { token: 0, data: UNKNOWN, isMark: true })
    return own && this.settlement(`${key}#not-done-${own.token}`) ? undefined : own
  }

  override dropExcused(key: string): void {
    const own = this.found(key, 'storedResult')
    if (own === undefined || this.recordOf(key) !== undefined) return
    this.saw('a marker of 0.9.0 was excused')
    this.end(own)
  }

  override answerFor({ names: [key], options }: Pick<TwinClaim, 'names' | 'options'>): string | undefined {
    if (options.fingerprint === undefined) return undefined
    const own = this.found(key!, 'storedResult')
    if (own !== undefined && !this.isSameWork(own.fingerprint, options.fingerprint)) return 'CONFLICT'
    const record = this.recordOf(key!, options.priority)
    if (record === undefined) return undefined
    if (record.data === UNKNOWN && (record.isMark || record.run) && this.found(key!, 'cooldown')) {
      this.saw('unknown is withheld')
      return undefined
    }
    if (record !== own) this.saw(record.isMark ? 'found a mark of 0.9.0' : 'found a settlement of 0.9.0')
    return `storedResult ${record.token} '${record.data}'`
  }

  /** What the stored results of its names make of an acquire. */
  result(command: Acquire): string | undefined {
    if (command.mode.kind === 'member') return undefined
    if (command.options.fingerprint === undefined)
      return command.names.some((name) => this.found(name, 'storedResult')) ? 'CONFLICT' : undefined
    const answer = this.answerFor(command)
    if (answer?.startsWith('storedResult')) this.saw('found at once')
    return answer
  }

  answerByRecord(command: Acquire): string | undefined {
    const { session, options, work, waitMs } = command
    const name = command.names[0]!
    if (this.level < 7) return work && 'UNSUPPORTED'
    if (options.fingerprint === undefined)
      return waitMs === 0 && this.isLateMark(name, session) ? 'TIMEOUT' : this.result(command)
    this.removeIfEnded(this.holders(name).find((holder) => work && holder.work?.run === work.run))
    const mine = this.holders(name).find(
      (holder) => work && holder.work?.run === work.run && holder.session === session,
    )
    if (mine !== undefined) {
      this.saw('asked again')
      mine.hasBegun ||= !work!.repeatable
      return this.grantOf(mine)
    }
    this.dropExcused(name)
    this.holdBackOldHost(name)
    const lacksId =
      (this.level >= 8 || options.priority !== 255) && MISSING_IDS.includes(name.split('/').at(-1)!)
    return this.result(command) ?? (lacksId ? 'INVALID' : this.isSchedule(name) ? 'CONFLICT' : undefined)
  }

  /** Overridden by the class that has schedules. */
  isSchedule(_name: string): boolean {
    return false
  }

  forget({ keys, upTo, by }: ForgetResults): string {
    if (this.level < 8) return 'UNSUPPORTED'
    if (!keys.every((key) => isAllowed(this.policy, by, 'force', key))) return 'PERMISSION_DENIED'
    const done = keys
      .flatMap((key) => this.found(key, 'storedResult') ?? [])
      .filter(({ id, data, fingerprint }) => id <= upTo && data !== UNKNOWN && fingerprint !== '(settlement)')
      .filter(({ name }) => !this.isMarked(name) && this.waiters(name).length === 0)
    for (const record of done) {
      this.saw('a key was forgotten')
      this.end(record)
    }
    return `done ${done.length}`
  }

  /** The roles in the credential of another user are not known. */
  userOf(name: string, session: number): Principal {
    const principal = this.principalOf(session)
    return principal.name === name ? principal : { name, roles: [] }
  }

  /** Overridden by the class that has schedules. */
  holdBackOldHost(_key: string): void {}

  isLateMark(name: string, session: number): boolean {
    const [, key] = /^(.*)#running$/.exec(name) ?? []
    if (key === undefined) return false
    const isLate =
      this.found(key, 'storedResult') !== undefined ||
      this.holders(key).some(
        (holder) => holder.options.fingerprint !== undefined && holder.session !== session,
      )
    if (isLate) this.saw('a late mark of 0.9.0')
    return isLate
  }

  recordOutcome(command: Finish | Settle): string {
    if (this.level < 7) return 'UNSUPPORTED'
    if (command.op === 'settle') return this.settle(command)
    if (this.sessions.some((each) => each.id === command.afterSession && !this.isPast(each))) return 'BUSY'
    this.clearKey(command.name)
    const answer = this.finish(command)
    return answer === 'LIMIT' ? answer : `done ${Number(answer)}`
  }

  clearKey(name: string): void {
    this.clearNames([name])
    this.removeIfEnded(this.holders(name)[0])
    this.dropExcused(name)
  }

  finish(command: Finish): boolean | 'LIMIT' {
    const { session, name, run, ttlMs, repeatable, fingerprint } = command
    const result = command.result && this.unlessDropped(command.result, command.dropsResult)
    const [holder] = this.holders(name)
    if (holder !== undefined) {
      if (holder.work?.run !== run) return false
      this.saw(result === undefined ? 'declared as not done' : 'finished')
      holder.hasBegun = false
      if (result !== undefined) this.keepResult(holder, result, ttlMs || holder.work.ttlMs)
      this.leave(holder, 'released')
      return true
    }
    const own = this.found(name, 'storedResult')
    const record = result === undefined ? own : this.recordOf(name)
    if (record?.run === run && record.data === UNKNOWN) {
      this.saw(result === undefined ? 'withdrawn late' : 'finished late')
      const until = ttlMs > 0 ? this.at + ttlMs : own!.until
      this.replace(
        name,
        result === undefined
          ? undefined
          : { ...own!, data: this.fitted(result, this.userOf(own!.user!, session)), until },
      )
      return true
    }
    if (result === undefined) return own === undefined
    if (record !== undefined) return record.run === run
    if (!repeatable || this.isLock(name) || this.isSchedule(name)) return false
    const user = this.principalOf(session)
    if (this.resultRoom(user) < 64) return 'LIMIT'
    this.saw('repeatable work filled a free key')
    this.store({
      name,
      until: this.at + ttlMs,
      token: 0,
      fingerprint,
      data: result.length <= this.resultRoom(user) ? result : '(done)',
      user: user.name,
      run,
    })
    return true
  }

  settle({ session, name, result, token, ttlMs, note }: Settle): string {
    const mark = `${name}#running`
    if (this.isMarked(name)) this.clearKey(mark)
    this.clearKey(name)
    const record = this.recordOf(name)
    if ((record !== undefined && record.data !== UNKNOWN) || this.isLock(name)) return 'CONFLICT'
    if (this.holders(name).length + this.holders(mark).length > 0) return 'TIMEOUT'
    if (token !== 0 && token !== (record?.token ?? 0)) return 'CONFLICT'
    if (record === undefined && (result === undefined || ttlMs === 0)) return 'NOT_HELD'
    if (record === undefined && this.isSchedule(name)) return 'CONFLICT'
    const own = this.found(name, 'storedResult')
    const cooldown = this.isMarked(name) ? this.found(mark, 'cooldown') : undefined
    const user = (own ?? cooldown)?.user ?? this.principalOf(session).name
    const free = this.resultRoom(this.userOf(user, session))
    const room = record === undefined ? free : 64 + Math.max(0, free)
    if (result !== undefined && Math.max(64, result.length) > room) return 'LIMIT'
    const until = record === undefined ? this.at + ttlMs : Math.max(own?.until ?? 0, cooldown?.until ?? 0)
    this.saw(record === undefined ? 'settled a free key' : cooldown ? 'settled a mark' : 'settled')
    if (cooldown !== undefined) this.end(cooldown)
    const known = { name, user, until, token: record?.token ?? 0, fingerprint: own?.fingerprint ?? '' }
    this.replace(name, result === undefined ? undefined : { ...known, data: result })
    this.intervene('settle', name, known.token, session, note)
    return 'done 1'
  }

  isLock(name: string): boolean {
    const first = this.firstClaim(name)
    return first !== undefined && first.options.fingerprint === undefined
  }

  replace(name: string, record: Parameters<TwinOnce['store']>[0] | undefined): void {
    const [own, cooldown] = [this.found(name, 'storedResult'), this.found(name, 'cooldown')]
    if (record !== undefined) this.store(record)
    else if (own !== undefined) this.end(own)
    if (cooldown !== undefined) this.end(cooldown)
  }
}
