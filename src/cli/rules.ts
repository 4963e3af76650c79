/**
 * Rules and roles as people type them. A rule that matches nothing denies nothing, so text that looks like a list or a
 * pattern is refused. A backslash makes an asterisk or a separator literal.
 */

import { InvalidArgumentError } from 'commander'
import { type AccessRule, parseVerb, ruleOf, VERB_NAMES, verbName } from '../client/reading/policy.js'
import { ESCAPED, type PrefixMistake, parsePrefix } from '../platform/input/prefixes.js'
import { unquoted } from '../platform/input/text.js'

/** These are checked without a name, so a rule with a prefix never applies. */
const WITHOUT_NAME = ['admin', 'backup', 'members']
const PREFIX_MISTAKES: Readonly<Record<PrefixMistake, string>> = {
  list: 'A rule has one prefix: repeat the option for each. For a comma or another separator in a name, put a backslash before it: "\\,".',
  pattern:
    'A prefix is the beginning of the names, not a pattern: write orders/ for orders/*. For an asterisk in a name, write "\\*".',
  space: 'The prefix begins or ends with white space: remove it. For a space in a name, write "\\ ".',
}
/** They are part of some names, but also of lists, patterns and quotations. */
const DOUBTFUL = /[,*\s;|?^$"'[\]{}]/

/** Reads `acquire,read:orders/`. Throws an `InvalidArgumentError`. */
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

/** For an option that takes one role each time. Throws an `InvalidArgumentError`. */
export function oneRole(typed: string): string {
  if (!typed.replace(ESCAPED, '_').includes(',')) return typed.replaceAll('\\,', ',')
  throw new InvalidArgumentError('Repeat the option for each role. For a comma in a role, write "\\,".')
}

/** A name may contain these characters, as "Doe, Jane" does, but they are more often a mistake. */
export function nameWarnings(what: string, name: string): string[] {
  if (/[,;]/.test(name))
    return [`warning: "${name}" is one ${what}, not a list; for several, run the command for each`]
  if (unquoted(name) === name) return []
  return [
    `warning: the quotes or the white space in ${JSON.stringify(name)} are part of the name of the ${what}`,
  ]
}

/** Which of these rules may do less than their author meant. */
export function ruleWarnings(role: string, rules: readonly AccessRule[]): string[] {
  const warnings = rules.flatMap((rule) => {
    if (neverApplies(rule)) return `"${verbName(rule.verb)}" has no effect with a prefix`
    const verb = VERB_NAMES.find((each) => rule.prefix.startsWith(`${each}:`))
    if (verb !== undefined) return `"${verb}:" is part of the prefix; verbs are separated by commas`
    return DOUBTFUL.test(rule.prefix) ? `"${rule.prefix}" is one literal prefix, not a list or a pattern` : []
  })
  return [...new Set(warnings)].map((warning) => `warning: in the role "${role}", ${warning}`)
}

/** A prefix that ends within a word may have been meant as one tenant's or one job's. */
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
