import type { ConnectionLimits } from '../platform/net/accepted-connection.js'

const MIB = 1024 * 1024

/** What clients may cost the gateway. What they may cost the core is in `src/service/admission/limits.ts`. */
export const GATEWAY_LIMITS = {
  /** Calls in progress, on all ports. `Attach` streams of the native protocol don't count: the core limits those. */
  callsMax: 16_384,
  /** Calls and streams of one connection. */
  grpcCallsMax: 512,
  nativeCallsMax: 4_096,
  /** Beyond these limits, a connection may have this many renewals, releases and cancellations. */
  spareCalls: 32,
  /** The last quarter of all calls is for connections with fewer than this. */
  fewCalls: 16,
  /** A connection is not read while the frames that wait for the core cost more than this. */
  pausedAtCost: 64 * 1024,
  /** Beyond this cost, its new calls are refused. That stops what can't be paused: unary calls of gRPC. */
  refusedAtCost: 8 * MIB,
  /** A stopping node keeps a connection for this long, to complete its requests and deliver their replies. */
  drainMs: 2_000,
} as const

/** The resident memory of a gateway without calls, and what a call of gRPC adds, with its garbage. */
const IDLE_BYTES = 96 * MIB
const CALL_BYTES = 36 * 1024

/** A gateway with little memory accepts fewer calls. */
export function callsMaxWithin(memoryBytesMax: number): number {
  return Math.min(GATEWAY_LIMITS.callsMax, Math.floor((memoryBytesMax - IDLE_BYTES) / CALL_BYTES))
}

/** Responses are copied, and garbage stays for a while. So a port may buffer only this part of the memory. */
const BUFFERS_PART = 1 / 8

/** For a port of clients. `connectionsMax` follows from the configuration and the descriptors. */
export function clientLimits(connectionsMax: number, memoryBytesMax: number): ConnectionLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: Math.ceil(connectionsMax * (3 / 4)),
    bufferedBytesMax: Math.min(64 * MIB, Math.floor(memoryBytesMax * BUFFERS_PART)),
    bufferedBytesPerConnectionMax: 16 * MIB,
    silentMsMax: 20_000,
    idleMsMax: 5 * 60_000,
    writeMsMax: 30_000,
  }
}

export function adminLimits(connectionsMax: number, memoryBytesMax: number): ConnectionLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: connectionsMax,
    bufferedBytesMax: Math.min(32 * MIB, Math.floor(memoryBytesMax * BUFFERS_PART)),
    bufferedBytesPerConnectionMax: 16 * MIB,
    silentMsMax: 10_000,
    idleMsMax: 30_000,
    writeMsMax: 30_000,
  }
}
