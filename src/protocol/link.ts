/**
 * What the gateway and the core of one node send each other, in the frames of `frames.ts`. Both are of the same build.
 *
 * | frame   | from the gateway                         | from the core                                           |
 * | ------- | ---------------------------------------- | ------------------------------------------------------- |
 * | open    | begins a call: `LinkedStart`             |                                                         |
 * | message | a further request of `Attach`            | a response                                              |
 * | end     | the client has left                      | the call is over: nothing, or a `Refusal`               |
 * | pause   | the client of this `Attach` reads slowly | the connection with this number has sent too much       |
 * | resume  | ends a pause, or asks for a response     | ends the pause of that connection                       |
 * | credit  |                                          | in place of a call: the cost of frames that it has read |
 * | control | JSON: see `platform/gateway-control.ts`  | the same                                                |
 */
import { Packr } from 'msgpackr/pack'
import type { METHODS } from './methods.js'
import type { CodeName } from './refusal.js'

/**
 * The cost of the frames that the gateway has sent and the core has not credited. It bounds the work of the core in one
 * turn of its event loop, and how long a frame waits behind those of other clients.
 */
export const LINK_WINDOW = 256 * 1024
/** The largest response is a few MiB. */
export const LINK_FRAME_BYTES_MAX = 64 * 1024 * 1024

/** A small frame takes about as long to handle as this many bytes. */
const FRAME_COST = 512

export function costOf(payload: Uint8Array): number {
  return FRAME_COST + payload.length
}

/** What the gateway has found out about a client. The core decides whether that is enough. */
export type ShownCredential =
  | readonly [kind: 'none']
  | readonly [kind: 'certificate', name: string, roles: readonly string[]]
  /** `expiresMs` is a time of the wall clock. */
  | readonly [kind: 'jwt', name: string, roles: readonly string[], expiresMs: number]
  /** The SHA-256 of the token, as hex. */
  | readonly [kind: 'static', tokenHash: string]
  | readonly [kind: 'invalid', code: CodeName, message: string]

/** `metrics` responds with their text, and `readiness` with a list of `Check` as JSON. */
export type LinkedMethod = keyof typeof METHODS | 'metrics' | 'readiness'

export type LinkedStart = readonly [
  connection: number,
  /** With its port. */
  address: string,
  credential: ShownCredential,
  method: LinkedMethod,
  /** 0 if the client waits as long as it takes. */
  timeoutMs: number,
  /** Only `Attach` may begin without one. */
  request: Uint8Array | undefined,
]

const packr = new Packr({ useRecords: false })

export function encodeStart(start: LinkedStart): Uint8Array {
  return packr.pack(start)
}

export function decodeStart(payload: Buffer): LinkedStart {
  return packr.unpack(payload)
}
