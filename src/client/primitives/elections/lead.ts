import { type ClaimOptions, type HoldOptions, toAcquireRequest } from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction } from '../../options.js'
import type { ClientContext } from '../context.js'
import type { Leadership } from './leadership.js'
import { holdInTerms } from './terms.js'

export interface LeadOptions extends Pick<ClaimOptions, 'label' | 'priority'>, HoldOptions {
  /** What others see while this program leads, such as its address. */
  readonly value?: string
  /** If this leader is lost, nobody leads for this long, in ms, so that its work in progress can end. */
  readonly lockDelayMs?: number
  /** Ends the campaign, and the term in progress. */
  readonly signal?: AbortSignal
  /**
   * Gets losses, outages, refusals and errors of the work, and the campaign continues. Without it, a refusal
   * or an error of the work ends the campaign.
   */
  readonly onError?: (error: unknown) => void
}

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
