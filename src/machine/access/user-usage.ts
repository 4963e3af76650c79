import { LinearHashMap } from '../../collections/linear-hash-map.js'

/** What one user currently counts against its `UserQuota`. */
export interface UserUsage {
  readonly user: string
  sessions: number
  /** How many of `sessions` have ended and are still being removed. */
  endedSessions: number
  /**
   * The names in the user's claims, plus its cooldowns, stored results and schedules, which outlast its
   * sessions.
   */
  names: number
  waiters: number
  results: number
  /** The user's part of the result quota: its stored results, and the reservations of its claims. */
  resultBytes: number
}

/** The usage of each user. All clients without a credential count as one user. */
export class UserUsages {
  readonly #byUser: LinearHashMap<UserUsage>

  constructor(hashSeed: number) {
    this.#byUser = new LinearHashMap(hashSeed)
  }

  get(user: string): Readonly<UserUsage> | undefined {
    return this.#byUser.get(user)
  }

  /** The order may differ between nodes. */
  values(): Iterable<Readonly<UserUsage>> {
    return this.#byUser.values()
  }

  join(user: string): UserUsage {
    return this.#add(user, 'sessions', 1)
  }

  /** The session must have no claims left. */
  leave(user: string): void {
    this.#add(user, 'sessions', -1)
  }

  /** Counts a cooldown or a schedule of the user when it begins (1) or ends (-1). */
  countAttribute(user: string, sign: 1 | -1): void {
    this.#add(user, 'names', sign)
  }

  /** Counts a stored result, which also counts as a name, when it begins (1) or ends (-1). */
  countResult(user: string, sign: 1 | -1, bytes: number): void {
    const usage = this.#add(user, 'names', sign)
    usage.results += sign
    usage.resultBytes += sign * bytes
  }

  #add(user: string, what: 'sessions' | 'names', count: number): UserUsage {
    const usage = this.#byUser.get(user) ?? {
      user,
      sessions: 0,
      endedSessions: 0,
      names: 0,
      waiters: 0,
      results: 0,
      resultBytes: 0,
    }
    usage[what] += count
    if (usage.sessions + usage.names === 0) this.#byUser.delete(user)
    else this.#byUser.set(user, usage)
    return usage
  }
}
