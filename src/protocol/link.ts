/**
 * What the gateway and the core of one node send each other, in the frames of `frames.ts`. Both are of the
 * same build.
 *
 * | frame   | from the gateway                         | from the core                                           |
 * | ------- | ---------------------------------------- | ------------------------------------------------------- |
 * | charge  | the account and weight of the next frame |                                                         |
 * | open    | begins a call: `LinkedStart`             |                                                         |
 * | message | a few further requests of `Attach`       | a response                                              |
 * | end     | the client has left                      | the call is over: nothing, or a `Refusal`               |
 * | pause   | the client of this `Attach` reads slowly |                                                         |
 * | resume  | ends a pause, or asks for a response     |                                                         |
 * | credit  |                                          | an account, and the weight that was answered or queued  |
 * | control | JSON: see `platform/gateway-control.ts`  | the same                                                |
 */

import { Packr } from 'msgpackr/pack'
import type { METHODS } from './methods.js'
import type { CallPurpose } from './operations.js'
import type { CodeName } from './refusal.js'
import { readUnsigned, writeUnsigned } from './schema/big-endian.js'

/** This is far above the largest response, which is a few MiB. */
export const LINK_FRAME_BYTES_MAX = 64 * 1024 * 1024
const WEIGHT_BYTES = 4

/**
 * Returns the number of a connection's flow control account for one purpose. `charge` and `credit` frames
 * carry it instead of a call number.
 */
export function accountOf(connection: number, purpose: CallPurpose): number {
  return 2 * connection + Number(purpose === 'keeps')
}

export function purposeOfAccount(account: number): CallPurpose {
  return account % 2 === 1 ? 'keeps' : 'takes'
}

export function connectionOfAccount(account: number): number {
  return account >>> 1
}

export function encodeWeight(weight: number): Uint8Array {
  const bytes = new Uint8Array(WEIGHT_BYTES)
  writeUnsigned(bytes, weight, 0, WEIGHT_BYTES)
  return bytes
}

export function decodeWeight(payload: Uint8Array): number {
  return readUnsigned(payload, 0, WEIGHT_BYTES)
}

export type ShownCredential =
  | readonly [kind: 'none']
  | readonly [kind: 'certificate', name: string, roles: readonly string[]]
  /** `expiresMs` is wall-clock time, and `signer` is the fingerprint of the signing key. */
  | readonly [kind: 'jwt', name: string, roles: readonly string[], expiresMs: number, signer: string]
  /** The SHA-256 of the token, as hex. */
  | readonly [kind: 'static', tokenHash: string]
  | readonly [kind: 'invalid', code: CodeName, message: string]

/**
 * The methods that the gateway can call. `metrics` responds with text, and `readiness` with a JSON list of
 * `Check`.
 */
export type LinkedMethod = keyof typeof METHODS | 'metrics' | 'readiness'

export type LinkedStart = readonly [
  /** The client's address and port. */
  address: string,
  credential: ShownCredential,
  method: LinkedMethod,
  /** The client's timeout, or 0 for none. */
  timeoutMs: number,
  /** The encoded request, or undefined for `Attach`. */
  request: Uint8Array | undefined,
  /**
   * The revocation selectors of the connection's certificate. They are sent even if the client authenticates
   * with a token.
   */
  selectors?: readonly string[] | undefined,
]

const packr = new Packr({ useRecords: false })

export function encodeStart(start: LinkedStart): Uint8Array {
  return packr.pack(start)
}

export function decodeStart(payload: Buffer): LinkedStart {
  return packr.unpack(payload)
}
