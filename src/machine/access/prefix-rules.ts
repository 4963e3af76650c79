import type { PolicyRule } from '../commands/command.js'
import { countUpTo, type NameRanges } from './name-ranges.js'

export interface RoleRule {
  readonly role: string
  readonly rule: PolicyRule
}

/** A set of prefix rules, in which a binary search finds the rule for a range of names. */
export class PrefixRules {
  /**
   * The rules, sorted by range. They do not overlap, because only the shorter of two nested prefixes is kept.
   */
  readonly #rules: { readonly found: RoleRule; readonly to: number }[] = []
  readonly #starts: number[] = []

  constructor(rules: readonly RoleRule[], ranges: NameRanges) {
    const all = rules.map((found) => ({ found, ...ranges.spanOf(found.rule.prefix) }))
    for (const { found, from, to } of all.sort((a, b) => a.from - b.from)) {
      if (from < (this.#rules.at(-1)?.to ?? 0)) continue
      this.#rules.push({ found, to })
      this.#starts.push(from)
    }
  }

  find(range: number): RoleRule | undefined {
    const count = countUpTo(this.#starts, range)
    if (count === 0) return undefined
    const { found, to } = this.#rules[count - 1]!
    return range < to ? found : undefined
  }

  /** Returns the range at which the next rule begins after `range`, or infinity if no rule follows. */
  startAfter(range: number): number {
    return this.#starts[countUpTo(this.#starts, range)] ?? Number.POSITIVE_INFINITY
  }
}
