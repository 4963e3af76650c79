import { LinearHashMap } from '../../collections/linear-hash-map.js'

/** What one user has in the cluster: see `UserQuota`. */
export interface UserUsage {
  readonly user: string
  sessions: number
  /** This many of `sessions` have ended and are being removed. */
  endedSessions: number
  /** Counts the names of claims, and of the cooldowns and stored results that they have left, which outlast the sessions. */
  names: number
  waiters: number
  /** The number of its stored results. */
  results: number
  /** What they and the reservations of its claims count as in the quota of results. */
  resultBytes: number
}

/** The usage of each user, by its name. Clients without a credential are one user. */
export class UserUsages {
  readonly #byUser: LinearHashMap<UserUsage>

  /** `hashSeed`: see `LinearHashMap`. */
  constructor(hashSeed: number) {
    this.#byUser = new LinearHashMap(hashSeed)
  }

  get(user: string): Readonly<UserUsage> | undefined {
    return this.#byUser.get(user)
  }

  /** In no particular order. */
  values(): Iterable<Readonly<UserUsage>> {
    return this.#byUser.values()
  }

  /** Counts a new session of the user. */
  join(user: string): UserUsage {
    return this.#add(user, 'sessions', 1)
  }

  /** A session of the user is gone, and its claims are. */
  leave(user: string): void {
    this.#add(user, 'sessions', -1)
  }

  /** A cooldown or a schedule of the user begins or ends. */
  countAttribute(user: string, sign: 1 | -1): void {
    this.#add(user, 'names', sign)
  }

  /** A stored result of the user begins or ends. It counts as a name too. */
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
