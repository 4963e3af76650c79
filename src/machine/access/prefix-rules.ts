import type { PolicyRule } from '../commands/command.js'
import { countUpTo, type NameRanges } from './name-ranges.js'

/** A rule, and the role that has it. */
export interface RoleRule {
  readonly role: string
  readonly rule: PolicyRule
}

/** Rules about names with some prefixes. To find the one for a range of names takes a few steps, however many there are. */
export class PrefixRules {
  /** In the order of their ranges, which do not overlap: of two nested prefixes, the shorter one is kept. */
  readonly #rules: { readonly found: RoleRule; readonly to: number }[] = []
  /** The first range of each. */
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

  /** The first range of the first rule that begins after this range; infinite if there is none. */
  startAfter(range: number): number {
    return this.#starts[countUpTo(this.#starts, range)] ?? Number.POSITIVE_INFINITY
  }
}
