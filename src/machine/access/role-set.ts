import type { UserQuota } from '../commands/command.js'
import { DEFAULT_USER_QUOTA } from '../commands/generated.js'
import type { PolicyVerb } from '../commands/policy.js'
import type { NameRanges } from './name-ranges.js'
import type { RoleRule } from './prefix-rules.js'
import type { RoleRules } from './role-rules.js'

/** The rule that decides, and the role that has it. Undefined: no rule allows it, which denies it. */
export interface AccessDecision {
  readonly isAllowed: boolean
  readonly decidedBy: RoleRule | undefined
}

/** What the roles of one client allow together. */
export class RoleSet {
  /** The smallest limits of all roles. */
  readonly quota: UserQuota
  /** The smallest limit of their results in bytes; 0: there is none. */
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

  /** A rule that denies it wins over all that allow it. */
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

  /** Which of the possible names with this prefix may not be read. */
  hiddenIn(prefix: string): 'none' | 'some' | 'all' {
    const { isAllowed, decidedBy } = this.authorize('read', prefix)
    if (!isAllowed && decidedBy !== undefined) return 'all'
    const exception = isAllowed ? 'deny' : 'allow'
    if (this.#roles.some((role) => role.hasRuleWithin(exception, 'read', prefix))) return 'some'
    return isAllowed ? 'none' : 'all'
  }

  /**
   * The name itself if it may be read. Otherwise a later position, in the order of code units, up to which no name may be
   * read; undefined: none may. So a listing looks at few of the names that it leaves out, of which there may be millions.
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
