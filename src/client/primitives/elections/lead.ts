import { type ClaimOptions, type HoldOptions, toAcquireRequest } from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction } from '../../options.js'
import type { ClientContext } from '../context.js'
import type { Leadership } from './leadership.js'
import { holdInTerms } from './terms.js'

export interface LeadOptions extends Pick<ClaimOptions, 'label' | 'priority'>, HoldOptions {
  /** What others see while this program leads, such as its address. */
  readonly value?: string
  /** If this leader is lost, nobody leads for this long, in ms: time for its work in progress to end. */
  readonly lockDelayMs?: number
  /** Ends the campaign, and the term in progress. */
  readonly signal?: AbortSignal
  /** Gets losses, outages, refusals and what the work throws; the campaign goes on. Without it, the last two end the campaign. */
  readonly onError?: (error: unknown) => void
}

/** See `Election.lead()`. */
export async function lead(
  context: ClientContext,
  name: string,
  work: (leadership: Leadership) => unknown,
  options: LeadOptions,
): Promise<void> {
  assertFunction('work', work, 'async (leadership) => …')
  assertKnown(options, {
    value: true,
    label: true,
    priority: true,
    lockDelayMs: true,
    maxHoldMs: true,
    signal: true,
    onError: true,
  })
  const { value = '', lockDelayMs = 0 } = options
  const request = toAcquireRequest(name, { ...options, data: value }, { lockDelayMs })
  request.isStandby = true
  request.purpose = 'leadership'
  await holdInTerms(context, request, 'failingCampaign', work, options)
}
