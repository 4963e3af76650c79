/**
 * Parses access rules and roles. Text that looks like a list or pattern is refused, because a deny rule that
 * matches nothing protects nothing. A backslash makes an asterisk or separator literal.
 */

import { InvalidArgumentError } from 'commander'
import { type AccessRule, parseVerb, ruleOf, VERB_NAMES, verbName } from '../client/reading/policy.js'
import { ESCAPED, type PrefixMistake, parsePrefix } from '../platform/input/prefixes.js'
import { unquoted } from '../platform/input/text.js'

/** These verbs are checked without a name, so a rule with a prefix never applies. */
const WITHOUT_NAME = ['admin', 'backup', 'members']
const PREFIX_MISTAKES: Readonly<Record<PrefixMistake, string>> = {
  list: 'A rule has one prefix: repeat the option for each. For a comma or another separator in a name, put a backslash before it: "\\,".',
  pattern:
    'A prefix is the beginning of the names, not a pattern: write orders/ for orders/*. For an asterisk in a name, write "\\*".',
  space: 'The prefix begins or ends with white space: remove it. For a space in a name, write "\\ ".',
}
/** Characters that are valid in names, but suggest a list, pattern or quotation. */
const DOUBTFUL = /[,*\s;|?^$"'[\]{}]/

/** Parses text such as `acquire,read:orders/`. Throws an `InvalidArgumentError`. */
export function parseRules(isDenied: boolean, text: string): AccessRule[] {
  const [, names = '', typed] = /^([^:]*)(?::(.*))?$/s.exec(text)!
  const verbs = names.split(',').map((name) => parseVerb(name.trim().toLowerCase()))
  if (verbs.includes(undefined) || typed === '')
    throw new InvalidArgumentError(
      `Write verbs, and the beginning of the names if not all: acquire,read:orders/. Verbs are ${VERB_NAMES.join(', ')}.`,
    )
  const prefix = parsePrefix(typed ?? '', (mistake) => new InvalidArgumentError(PREFIX_MISTAKES[mistake]))
  const rules = verbs.map((verb) => ruleOf(isDenied, verb!, prefix))
  const idle = rules.find(neverApplies)
  if (idle === undefined) return rules
  throw new InvalidArgumentError(
    `"${verbName(idle.verb)}" is about the whole cluster, and has no effect with a prefix: give it an option of its own, without one.`,
  )
}

/** Parses one role. Throws an `InvalidArgumentError` if it looks like a list. */
export function oneRole(typed: string): string {
  if (!typed.replace(ESCAPED, '_').includes(',')) return typed.replaceAll('\\,', ',')
  throw new InvalidArgumentError('Repeat the option for each role. For a comma in a role, write "\\,".')
}

/** Warns of separators and quotes in a name. They are valid, as in "Doe, Jane", but usually a mistake. */
export function nameWarnings(what: string, name: string): string[] {
  if (/[,;]/.test(name))
    return [`warning: "${name}" is one ${what}, not a list; for several, run the command for each`]
  if (unquoted(name) === name) return []
  return [
    `warning: the quotes or the white space in ${JSON.stringify(name)} are part of the name of the ${what}`,
  ]
}

/** Warns of rules that may do less than their author intended. */
export function ruleWarnings(role: string, rules: readonly AccessRule[]): string[] {
  const warnings = rules.flatMap((rule) => {
    if (neverApplies(rule)) return `"${verbName(rule.verb)}" has no effect with a prefix`
    const verb = VERB_NAMES.find((each) => rule.prefix.startsWith(`${each}:`))
    if (verb !== undefined) return `"${verb}:" is part of the prefix; verbs are separated by commas`
    return DOUBTFUL.test(rule.prefix) ? `"${rule.prefix}" is one literal prefix, not a list or a pattern` : []
  })
  return [...new Set(warnings)].map((warning) => `warning: in the role "${role}", ${warning}`)
}

/** Notes prefixes that end within a word, which may cover more tenants or jobs than intended. */
export function prefixNotes(rules: readonly AccessRule[]): string[] {
  const prefixes = rules
    .filter((rule) => !neverApplies(rule) && /[\p{L}\p{N}]$/u.test(rule.prefix))
    .map(({ prefix }) => prefix)
  return [...new Set(prefixes)].map(
    (prefix) =>
      `note: the prefix "${prefix}" also covers names such as "${prefix}2/"; if that is not intended, write "${prefix}/"`,
  )
}

function neverApplies({ verb, prefix }: AccessRule): boolean {
  return prefix !== '' && WITHOUT_NAME.includes(verbName(verb))
}
