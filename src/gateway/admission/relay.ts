import { BytePool } from '../../collections/byte-pool.js'
import type { LinkedMethod } from '../../protocol/link.js'
import { type GatewayLimits, NODE_LIMITS } from '../../protocol/node-limits.js'
import type { CallPurpose } from '../../protocol/operations.js'
import { RefusalError } from '../../protocol/refusal.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'
import type { ReadCredential } from '../credentials.js'
import { CallPacer } from './call-pacer.js'
import type { CoreLink } from './core-link.js'
import { WriteDeadlines } from './write-deadlines.js'

export const BACKLOG_IS_FULL = busy(
  'this connection sends faster than the node can serve it; repeat the request later',
)

/** The state that all connections share: the link to the core, the credit, the pacers and the call count. */
export class CallRelay {
  readonly link: CoreLink
  readonly readCredential: ReadCredential
  readonly callsMax: number
  readonly pools: Readonly<Record<CallPurpose | 'backlog', BytePool>>
  readonly deadlines = new WriteDeadlines()
  readonly pacers: Readonly<Record<CallPurpose, CallPacer>>
  calls = 0
  callsRefused = 0
  /** Called before a call whose response includes the gateway's statistics. */
  beforeStatus: () => void = () => undefined
  /** Called whenever a call begins or ends. */
  onProgress: () => void = () => undefined

  constructor(link: CoreLink, readCredential: ReadCredential, { callsMax, backlog }: GatewayLimits) {
    const { takes, keeps } = NODE_LIMITS.credit
    this.pools = { takes: new BytePool(takes), keeps: new BytePool(keeps), backlog: new BytePool(backlog) }
    this.link = link
    this.readCredential = readCredential
    this.callsMax = callsMax
    this.pacers = { takes: new CallPacer(2 * callsMax), keeps: new CallPacer(callsMax) }
  }

  /**
   * Returns the refusal for another call on a connection that has `own` of its `ownMax` calls, or undefined
   * if there is room.
   */
  refusalOf(purpose: CallPurpose, own: number, ownMax: number, isCounted: boolean): RefusalError | undefined {
    const { spareCalls, callParts } = NODE_LIMITS
    if (own >= ownMax + (purpose === 'keeps' ? spareCalls : 0))
      return busy(`${ownMax} calls are in progress on this connection; repeat this one later, or on another`)
    // Connections with few calls may use more of the gateway's limit, so that a pipelining client can't
    // exhaust it.
    const part = callParts[purpose][own < callParts.fewCalls ? 'few' : 'many']
    if (!isCounted || this.calls < this.callsMax * part) return undefined
    return busy(`${this.calls} calls are in progress here; repeat this one later, or at another node`)
  }
}

export function sizeRefusal(method: LinkedMethod, { length }: Uint8Array): RefusalError | undefined {
  const max = MESSAGE_BYTES_MAX[method === 'attach' || method === 'setAccessPolicy' ? method : 'other']
  if (length <= max) return undefined
  return new RefusalError('LIMIT', `a message of ${length} bytes; the limit is ${max} bytes`)
}

function busy(message: string): RefusalError {
  return new RefusalError('BUSY', message)
}
