import type {
  Policy,
  PolicyRole,
  PolicyRule,
  Principal,
  Refused,
  ResultLimit,
  UserQuota,
} from '../commands/command.js'
import { DEFAULT_USER_QUOTA } from '../commands/generated.js'
import { ADMIN_ROLE, NODE_ROLE, POLICY_VERBS, type PolicyVerb } from '../commands/policy.js'
import { nameOfUser, permissionDenied, refuse } from '../commands/refusals.js'
import { NameRanges } from './name-ranges.js'
import { RoleRules } from './role-rules.js'
import { type AccessDecision, RoleSet } from './role-set.js'

const BUILT_IN = [builtIn(ADMIN_ROLE, POLICY_VERBS), builtIn(NODE_ROLE, ['members'])]
const ACCESS_IS_OPEN: AccessDecision = { isAllowed: true, decidedBy: undefined }
/**
 * The cache of role sets is emptied after this many entries. Each session adds one, and a large WeakMap would
 * block the event loop when it is rehashed.
 */
export const ROLE_SETS_MAX = 16_384

/** An immutable access policy, indexed for fast lookups. */
export class AccessRules {
  readonly #roles: ReadonlyMap<string, RoleRules>
  readonly #rolesByUser: ReadonlyMap<string, readonly string[]>
  readonly #userByToken: ReadonlyMap<string, string>
  readonly #resultBytesByRole: ReadonlyMap<string, number>
  readonly #interveningRoles: ReadonlySet<string>
  readonly #rangesByVerb = new Map<PolicyVerb, NameRanges>()
  #roleSets = new WeakMap<Principal, RoleSet>()
  #roleSetCount = 0
  #policyText: string | undefined

  constructor(
    readonly policy: Policy,
    readonly resultLimits: readonly ResultLimit[] | undefined = undefined,
  ) {
    this.#resultBytesByRole = new Map(resultLimits?.map(({ role, bytes }) => [role, bytes]))
    this.#roles = new Map([...BUILT_IN, ...policy.roles].map((role) => [role.name, new RoleRules(role)]))
    this.#interveningRoles = new Set(
      [...BUILT_IN, ...policy.roles].filter(intervenes).map(({ name }) => name),
    )
    this.#rolesByUser = new Map(policy.users.map(({ name, roles }) => [name, roles]))
    this.#userByToken = new Map(policy.tokens.map(({ hash, user }) => [hash, user]))
  }

  /**
   * The policy and the result limits as JSON. The text is cached, so that a small request cannot force a
   * large policy to be serialized again.
   */
  get policyText(): string {
    this.#policyText ??= JSON.stringify([this.policy, this.resultLimits])
    return this.#policyText
  }

  /** Returns the user of a static token, given the token's SHA-256 in hex. */
  userOfToken(hash: string): string | undefined {
    return this.#userByToken.get(hash)
  }

  /** Pass '' as `name` for an action that concerns no name. */
  authorize(principal: Principal, verb: PolicyVerb, name: string): AccessDecision {
    return this.policy.isEnabled ? this.decide(principal, verb, name) : ACCESS_IS_OPEN
  }

  /** Decides as if access control were enabled, so that a policy can be tested before it is enforced. */
  decide(principal: Principal, verb: PolicyVerb, name: string): AccessDecision {
    return this.#roleSetOf(principal).authorize(verb, name)
  }

  check(principal: Principal, verb: PolicyVerb, names: readonly string[]): Refused | undefined {
    if (!this.policy.isEnabled) return undefined
    const roles = this.#roleSetOf(principal)
    const denied = names.find((name) => !roles.authorize(verb, name).isAllowed)
    return denied === undefined ? undefined : permissionDenied(principal.name, verb, denied)
  }

  /** Refuses a client without a role, which could do nothing but use up memory. */
  checkRole(principal: Principal): Refused | undefined {
    if (!this.policy.isEnabled || !this.#roleSetOf(principal).isEmpty) return undefined
    const problem = `${nameOfUser(principal.name)} has no role; an administrator can give it one with "lockkeeper user set NAME --role client"`
    return refuse('PERMISSION_DENIED', problem)
  }

  /** True if one of the principal's roles allows an intervention on some name. */
  mayIntervene({ name, roles }: Principal): boolean {
    if (!this.policy.isEnabled) return true
    return [...roles, ...(this.#rolesByUser.get(name) ?? [])].some((role) => this.#interveningRoles.has(role))
  }

  /** An upper bound on the number of roles that `check` examines. */
  roleCountOf({ name, roles }: Principal): number {
    return this.policy.isEnabled ? roles.length + (this.#rolesByUser.get(name)?.length ?? 0) : 0
  }

  quotaOf(principal: Principal): UserQuota {
    return this.policy.isEnabled ? this.#roleSetOf(principal).quota : DEFAULT_USER_QUOTA
  }

  resultBytesMaxOf(principal: Principal): number {
    return this.policy.isEnabled ? this.#roleSetOf(principal).resultBytesMax : 0
  }

  readableBy(principal: Principal): (from: string) => string | undefined {
    if (!this.policy.isEnabled) return (from) => from
    const roles = this.#roleSetOf(principal)
    return (from) => roles.nextReadable(from)
  }

  hiddenFrom(principal: Principal, prefix: string): 'none' | 'some' | 'all' {
    return this.policy.isEnabled ? this.#roleSetOf(principal).hiddenIn(prefix) : 'none'
  }

  #roleSetOf(principal: Principal): RoleSet {
    const known = this.#roleSets.get(principal)
    if (known !== undefined) return known
    const names = new Set([...principal.roles, ...(this.#rolesByUser.get(principal.name) ?? [])])
    const roleSet = new RoleSet(
      [...names].flatMap((name) => this.#roles.get(name) ?? []),
      this.#rangesOf,
      [...names].flatMap((name) => this.#resultBytesByRole.get(name) ?? []),
    )
    if (++this.#roleSetCount % ROLE_SETS_MAX === 0) this.#roleSets = new WeakMap()
    this.#roleSets.set(principal, roleSet)
    return roleSet
  }

  readonly #rangesOf = (verb: PolicyVerb): NameRanges => {
    const known = this.#rangesByVerb.get(verb)
    if (known !== undefined) return known
    const all = [...BUILT_IN, ...this.policy.roles].flatMap(({ rules }) =>
      rules.filter((rule) => rule.verb === verb),
    )
    const ranges = new NameRanges(all.map(({ prefix }) => prefix))
    this.#rangesByVerb.set(verb, ranges)
    return ranges
  }
}

function intervenes({ rules }: PolicyRole): boolean {
  return rules.some(
    ({ effect, verb }) => effect === 'allow' && (verb === 'force' || verb === 'release-others'),
  )
}

function builtIn(name: string, verbs: readonly PolicyVerb[]): PolicyRole {
  const rules = verbs.map((verb): PolicyRule => ({ effect: 'allow', verb, prefix: '' }))
  return { name, rules, quota: DEFAULT_USER_QUOTA }
}
