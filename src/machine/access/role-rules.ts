import type { PolicyRole, PolicyRule } from '../commands/command.js'
import type { PolicyVerb } from '../commands/policy.js'
import type { NameRanges } from './name-ranges.js'
import { PrefixRules } from './prefix-rules.js'

interface VerbRules {
  readonly allowed: PrefixRules
  readonly denied: PrefixRules
}

export class RoleRules {
  readonly #role: PolicyRole
  readonly #byVerb = new Map<PolicyVerb, VerbRules>()

  constructor(role: PolicyRole) {
    this.#role = role
  }

  get quota(): PolicyRole['quota'] {
    return this.#role.quota
  }

  hasRuleWithin(effect: PolicyRule['effect'], verb: PolicyVerb, prefix: string): boolean {
    return this.#role.rules.some(
      (rule) => rule.verb === verb && rule.effect === effect && rule.prefix.startsWith(prefix),
    )
  }

  /**
   * Returns the role's rules for a verb. `ranges` must be built from all rules of the policy with that verb.
   */
  of(verb: PolicyVerb, ranges: NameRanges): VerbRules {
    const known = this.#byVerb.get(verb)
    if (known !== undefined) return known
    const { name: role, rules } = this.#role
    const rulesThat = (effect: PolicyRule['effect']): PrefixRules =>
      new PrefixRules(
        rules.filter((rule) => rule.verb === verb && rule.effect === effect).map((rule) => ({ role, rule })),
        ranges,
      )
    const found = { allowed: rulesThat('allow'), denied: rulesThat('deny') }
    this.#byVerb.set(verb, found)
    return found
  }
}
