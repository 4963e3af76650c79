/** The access policy of a cluster, as people write it. */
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

/** `allow acquire:orders/` */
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

/** Adds `sessions=100` to the others. Undefined if there is no such limit, or no number. */
export function parseLimit(
  text: string,
  others = AccessQuota.decode(new Uint8Array()),
): AccessQuota | undefined {
  const [, what = '', number = ''] = /^(\w+)=(\d{1,9})$/.exec(text) ?? []
  const limit = Object.hasOwn(LIMITS, what) ? LIMITS[what as keyof typeof LIMITS] : undefined
  return limit && { ...others, [limit]: Number(number) }
}

/** `sessions=100` */
export function quotaText(quota: AccessQuota | undefined): string[] {
  return Object.entries(LIMITS).flatMap(([what, limit]) => (quota?.[limit] ? `${what}=${quota[limit]}` : []))
}
