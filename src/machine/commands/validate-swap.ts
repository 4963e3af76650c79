/** Refuses a swap whose steps are invalid, alone or in combination. */
import { isPut, SEEN } from '../keys/steps.js'
import { checkInteger, utf8Bytes } from './fields.js'
import type { KeyStep, Swap } from './generated.js'
import { LIMITS } from './limits.js'
import { limitReached, type Refused, refuse } from './refusals.js'

export function validateSwap({ steps }: Swap): Refused | undefined {
  let bytes = 0
  for (const step of steps) {
    const broken = ofStep(step)
    if (broken !== undefined) return refuse('INVALID', broken)
    bytes += utf8Bytes(step.value ?? '')
  }
  if (bytes > LIMITS.swapValueBytesMax)
    return limitReached('bytes of values in one request', LIMITS.swapValueBytesMax, 'use shorter values')
  const broken = steps.length > 1 ? ofSteps(steps) : undefined
  return broken === undefined ? undefined : refuse('INVALID', broken)
}

/**
 * Refuses a long key TTL unless the feature level allows it. The refusal must equal the one that older nodes
 * give when they validate the field.
 */
export function checkKeyTtls(
  rules: { readonly allowsLongKeyTtls: boolean },
  steps: readonly KeyStep[],
): Refused | undefined {
  if (rules.allowsLongKeyTtls) return undefined
  const long = steps.find(({ ttlMs = 0 }) => ttlMs > LIMITS.keyTtlMsMax)
  return long && checkInteger('ttl_ms', long.ttlMs!, 0, LIMITS.keyTtlMsMax)
}

function ofStep(step: KeyStep): string | undefined {
  const { key, seen, action, value, lease, ttlMs } = step
  if (!isPut(step)) {
    if (value !== undefined || lease !== '' || ttlMs !== undefined)
      return 'only a put has a value, a lease or a TTL'
    return action === 'remove' && seen <= SEEN.taken ? 'only a key that exists can be removed' : undefined
  }
  if (seen === SEEN.taken)
    return 'the name is in use in another way, and can’t be overwritten; wait until it is free'
  if (lease !== '' && ttlMs !== undefined) return 'a key has a lease or a TTL of its own, not both'
  if (seen === SEEN.absent && (value === undefined || (lease === '' && ttlMs === undefined)))
    return 'a new key needs a value and a lifetime'
  return key !== '' && (ttlMs !== undefined || action === 'succeed') ? QUEUE_KEY_STAYS : undefined
}

export const QUEUE_KEY_STAYS =
  'a key that waits in a queue needs a lease, and keeps it; remove it, and put another one'

/** Checks that the steps are independent, so that no write can invalidate the checks of another. */
function ofSteps(steps: readonly KeyStep[]): string | undefined {
  const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)
  const sorted = [...steps].sort((a, b) => compare(a.name, b.name) || compare(a.key, b.key))
  let written: KeyStep | undefined
  for (const [k, step] of sorted.entries()) {
    if (step.name === sorted[k - 1]?.name && step.key === sorted[k - 1]?.key)
      return 'keys must be distinct; name each once'
    if (step.action === 'compare') continue
    if (written?.name === step.name && (isPut(written) || isPut(step)))
      return 'a name with a put can have no other write in the same request'
    written = step
  }
  return undefined
}
