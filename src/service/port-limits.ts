import { CALL_BYTES, type PortLimits } from '../platform/port/index.js'
import { LockkeeperService } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { API_LIMITS } from './limits.js'
import { ESSENTIAL_CALLS } from './request-rates.js'

/** Of the heap, for calls in progress. Streams and watches stay open, and the state may take half of the heap. */
const CALLS_SHARE = 1 / 4

/** The limits of the port for clients. `connectionsMax` follows from the configuration and the descriptors. */
export function clientPortLimits(connectionsMax: number, heapLimitBytes: number): PortLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: Math.ceil(connectionsMax * API_LIMITS.connectionsPerAddressPart),
    callsMax: Math.min(API_LIMITS.callsMax, Math.floor((heapLimitBytes * CALLS_SHARE) / CALL_BYTES)),
    callsPerConnectionMax: API_LIMITS.callsPerConnectionMax,
    bufferedBytesMax: API_LIMITS.bufferedBytesMax,
    bufferedBytesPerConnectionMax: API_LIMITS.bufferedBytesPerConnectionMax,
    essentialPaths: ESSENTIAL_PATHS,
    messageBytesMax: (path) => MESSAGE_BYTES_MAX.get(path) ?? OTHER_BYTES_MAX,
    silentMsMax: API_LIMITS.silentMsMax,
    idleMsMax: API_LIMITS.idleMsMax,
    messageMsMax: API_LIMITS.messageMsMax,
    untakenMsMax: API_LIMITS.untakenMsMax,
    pingMs: API_LIMITS.pingMs,
  }
}

const ESSENTIAL_PATHS = new Set(
  Object.entries(LockkeeperService).flatMap(([method, { path }]) =>
    ESSENTIAL_CALLS.has(method) ? [path] : [],
  ),
)
const MESSAGE_BYTES_MAX = new Map<string, number>([
  ...Object.values(LockkeeperService).map(({ path }) => [path, API_LIMITS.unaryRequestBytesMax] as const),
  [LockkeeperService.setAccessPolicy.path, API_LIMITS.policyBytesMax],
  [LockkeeperService.attach.path, API_LIMITS.frameBytesMax],
])
/** For health and reflection, which decode a message as it comes: it only has a name. */
const OTHER_BYTES_MAX = 1024
