import type { UserQuota } from '../commands/command.js'
import { DEFAULT_USER_QUOTA } from '../commands/generated.js'
import type { PolicyVerb } from '../commands/policy.js'
import type { NameRanges } from './name-ranges.js'
import type { RoleRule } from './prefix-rules.js'
import type { RoleRules } from './role-rules.js'

/** `decidedBy` is undefined if no rule matches, or if access control is disabled. */
export interface AccessDecision {
  readonly isAllowed: boolean
  readonly decidedBy: RoleRule | undefined
}

export class RoleSet {
  /** Each limit is the smallest that any of the roles sets. */
  readonly quota: UserQuota
  /** The smallest limit that any of the roles sets on stored results, or 0 for no limit. */
  readonly resultBytesMax: number
  readonly #roles: readonly RoleRules[]
  readonly #rangesOf: (verb: PolicyVerb) => NameRanges

  constructor(
    roles: readonly RoleRules[],
    rangesOf: (verb: PolicyVerb) => NameRanges,
    resultLimits: readonly number[],
  ) {
    this.resultBytesMax = resultLimits.length === 0 ? 0 : Math.min(...resultLimits)
    this.quota = roles.map(({ quota }) => quota).reduce(smallest, DEFAULT_USER_QUOTA)
    this.#roles = roles
    this.#rangesOf = rangesOf
  }

  get isEmpty(): boolean {
    return this.#roles.length === 0
  }

  /** A deny rule overrides all allow rules. Without a matching rule, access is denied. */
  authorize(verb: PolicyVerb, name: string): AccessDecision {
    const ranges = this.#rangesOf(verb)
    const range = ranges.rangeOf(name)
    let allowedBy: RoleRule | undefined
    for (const role of this.#roles) {
      const { allowed, denied } = role.of(verb, ranges)
      const denial = denied.find(range)
      if (denial !== undefined) return { isAllowed: false, decidedBy: denial }
      allowedBy ??= allowed.find(range)
    }
    return { isAllowed: allowedBy !== undefined, decidedBy: allowedBy }
  }

  /**
   * Returns whether the client is denied reading none, some or all of the possible names with this prefix.
   */
  hiddenIn(prefix: string): 'none' | 'some' | 'all' {
    const { isAllowed, decidedBy } = this.authorize('read', prefix)
    if (!isAllowed && decidedBy !== undefined) return 'all'
    const exception = isAllowed ? 'deny' : 'allow'
    if (this.#roles.some((role) => role.hasRuleWithin(exception, 'read', prefix))) return 'some'
    return isAllowed ? 'none' : 'all'
  }

  /**
   * Returns `name` if it is readable. Otherwise returns the next string at which readable names may begin, or
   * undefined if none follow. This lets a listing skip millions of hidden names at once.
   */
  nextReadable(name: string): string | undefined {
    const { isAllowed, decidedBy: denial } = this.authorize('read', name)
    if (isAllowed) return name
    const ranges = this.#rangesOf('read')
    if (denial !== undefined) return ranges.startOf(ranges.spanOf(denial.rule.prefix).to)
    const range = ranges.rangeOf(name)
    return ranges.startOf(
      Math.min(...this.#roles.map((role) => role.of('read', ranges).allowed.startAfter(range))),
    )
  }
}

function smallest(a: UserQuota, b: UserQuota): UserQuota {
  const of = (limit: keyof UserQuota): number =>
    a[limit] === 0 || b[limit] === 0 ? Math.max(a[limit], b[limit]) : Math.min(a[limit], b[limit])
  return {
    sessions: of('sessions'),
    names: of('names'),
    waiters: of('waiters'),
    watches: of('watches'),
    requestsPerSecond: of('requestsPerSecond'),
  }
}
