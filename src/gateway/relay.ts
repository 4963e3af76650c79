import { type CallPurpose, purposeOf } from '../protocol/call-purpose.js'
import type { LinkedMethod } from '../protocol/link.js'
import { RefusalError } from '../protocol/refusal.js'
import { MESSAGE_BYTES_MAX } from '../protocol/request-limits.js'
import type { CoreLink } from './core-link.js'
import type { ReadCredential } from './credentials.js'
import { GATEWAY_LIMITS } from './limits.js'

/** What the connections of all ports share: the way to the core, and the count of their calls. */
export class CallRelay {
  readonly link: CoreLink
  readonly readCredential: ReadCredential
  readonly callsMax: number
  calls = 0
  callsRefused = 0
  /** Called before a call whose response has the figures of the gateway. */
  beforeStatus: () => void = () => undefined
  /** Called whenever a call begins or ends. */
  onProgress: () => void = () => undefined

  constructor(link: CoreLink, readCredential: ReadCredential, callsMax: number) {
    this.link = link
    this.readCredential = readCredential
    this.callsMax = callsMax
  }

  /** Why a connection that has `own` calls, and may have `ownMax`, gets no further one. Undefined if it does. */
  refusalOf(
    method: LinkedMethod,
    own: number,
    ownMax: number,
    isCounted: boolean,
    purpose: CallPurpose = purposeOf(method),
  ): RefusalError | undefined {
    const { spareCalls, fewCalls } = GATEWAY_LIMITS
    const isEssential = purpose === 'keeps' || method === 'readiness' || method === 'metrics'
    if (own >= ownMax + (isEssential ? spareCalls : 0))
      return busy(`${ownMax} calls are in progress on this connection; repeat this one later, or on another`)
    // The last part of each kind of room is for connections with few calls, so that no pipeline can use it up.
    const [withFew, withMany] = isEssential ? [5 / 4, 9 / 8] : [1, 3 / 4]
    const part = own < fewCalls ? withFew : withMany
    if (!isCounted || this.calls < this.callsMax * part) return undefined
    return busy(`${this.calls} calls are in progress here; repeat this one later, or at another node`)
  }
}

/** Undefined if a request of this call may be that large. */
export function sizeRefusal(method: LinkedMethod, { length }: Uint8Array): RefusalError | undefined {
  const max = MESSAGE_BYTES_MAX[method === 'attach' || method === 'setAccessPolicy' ? method : 'other']
  if (length <= max) return undefined
  return new RefusalError('LIMIT', `a message of ${length} bytes; the limit is ${max} bytes`)
}

export function busy(message: string): RefusalError {
  return new RefusalError('BUSY', message)
}
