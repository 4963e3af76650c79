import { parseSize } from '../../platform/input/sizes.js'
import { ACCESS_VERBS, nameOfVerb, VERB_NAMES } from '../../protocol/access-verbs.js'
import {
  AccessEffect,
  type AccessPolicy,
  AccessQuota,
  type AccessRule,
  type AccessVerb,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

export { type AccessPolicy, type AccessQuota, type AccessRule, type AccessVerb, VERB_NAMES }

const EFFECTS: Readonly<Record<AccessEffect, string>> = {
  [AccessEffect.UNSPECIFIED]: 'unknown',
  [AccessEffect.ALLOW]: 'allow',
  [AccessEffect.DENY]: 'deny',
}

/** Formats a rule, such as `allow acquire:orders/`. */
export function ruleText({ effect, verb, prefix }: AccessRule): string {
  return `${EFFECTS[effect]} ${verbName(verb)}${prefix === '' ? '' : `:${prefix}`}`
}

export function parseVerb(name: string): AccessVerb | undefined {
  const known = VERB_NAMES.find((each) => each === name)
  return known && ACCESS_VERBS[known]
}

export function verbName(verb: AccessVerb): string {
  return nameOfVerb(verb) ?? `verb ${verb}`
}

export function ruleOf(isDenied: boolean, verb: AccessVerb, prefix: string): AccessRule {
  return { effect: isDenied ? AccessEffect.DENY : AccessEffect.ALLOW, verb, prefix }
}

const LIMITS = {
  sessions: 'sessions',
  names: 'names',
  waiters: 'waiters',
  watches: 'watches',
  requests: 'requestsPerSecond',
} as const

const RESULTS = 'results='

/**
 * Returns `others` plus a limit such as `sessions=100` or `results=16MiB`, or undefined if the text is
 * invalid.
 */
export function parseLimit(
  text: string,
  others = AccessQuota.decode(new Uint8Array()),
): AccessQuota | undefined {
  if (text.startsWith(RESULTS)) {
    const size = text.slice(RESULTS.length)
    const resultBytes = size === '0' ? 0 : parseSize(size)
    return resultBytes === undefined ? undefined : { ...others, resultBytes }
  }
  const [, what = '', number = ''] = /^(\w+)=(\d{1,9})$/.exec(text) ?? []
  const limit = Object.hasOwn(LIMITS, what) ? LIMITS[what as keyof typeof LIMITS] : undefined
  return limit && { ...others, [limit]: Number(number) }
}

/** Formats each limit of a quota, such as `sessions=100`. */
export function quotaText(quota: AccessQuota | undefined): string[] {
  const counts = Object.entries(LIMITS).flatMap(([what, limit]) =>
    quota?.[limit] ? `${what}=${quota[limit]}` : [],
  )
  return quota?.resultBytes ? [...counts, RESULTS + exactSize(quota.resultBytes)] : counts
}

/** Formats a size without rounding, so that `parseLimit` reads back the same number. */
function exactSize(bytes: number): string {
  const power = [3, 2, 1].find((each) => bytes % 1024 ** each === 0) ?? 0
  return `${bytes / 1024 ** power}${['B', 'KiB', 'MiB', 'GiB'][power]}`
}
