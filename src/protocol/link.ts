/**
 * What the gateway and the core of one node send each other, in the frames of `frames.ts`. Both are of the same build.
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

/** The largest response is a few MiB. */
export const LINK_FRAME_BYTES_MAX = 64 * 1024 * 1024
const WEIGHT_BYTES = 4

/** Each connection has two accounts of credit. In `charge` and `credit`, their number stands in place of a call. */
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

/** What the gateway has found out about a client. The core decides whether that is enough. */
export type ShownCredential =
  | readonly [kind: 'none']
  | readonly [kind: 'certificate', name: string, roles: readonly string[]]
  /** `expiresMs` is a time of the wall clock, and `signer` is the fingerprint of the key that has signed the token. */
  | readonly [kind: 'jwt', name: string, roles: readonly string[], expiresMs: number, signer: string]
  /** The SHA-256 of the token, as hex. */
  | readonly [kind: 'static', tokenHash: string]
  | readonly [kind: 'invalid', code: CodeName, message: string]

/** `metrics` responds with their text, and `readiness` with a list of `Check` as JSON. */
export type LinkedMethod = keyof typeof METHODS | 'metrics' | 'readiness'

export type LinkedStart = readonly [
  /** The address of the client, with its port. */
  address: string,
  credential: ShownCredential,
  method: LinkedMethod,
  /** 0 if the client waits as long as it takes. */
  timeoutMs: number,
  /** `Attach` has none. */
  request: Uint8Array | undefined,
  /** The selectors that match the certificate of its connection, even if a token says who the client is. */
  selectors?: readonly string[] | undefined,
]

const packr = new Packr({ useRecords: false })

export function encodeStart(start: LinkedStart): Uint8Array {
  return packr.pack(start)
}

export function decodeStart(payload: Buffer): LinkedStart {
  return packr.unpack(payload)
}
