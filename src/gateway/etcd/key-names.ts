/**
 * Which claim a key of etcd stands for. `name/<its lease>`, in hex or in decimal, is a queue key of `name`. `name/!` is the
 * gate of `name`. Any other key is the raw key of the name with the same text.
 */
import { isUtf8 } from 'node:buffer'
import type { KeyId, LeaseId, QueueQuery } from '../../protocol/key-calls.js'
import { STATUS } from '../../protocol/refusal.js'
import { ETCD_ERRORS, lockkeeperError, notServed } from './etcd-error.js'

export const GATE = '!'
/** The lease of a request or a key that has none. */
export const NO_LEASE = '0'

const SLASH = 0x2f
const LIKE_A_LEASE = /^-?0{0,40}[1-9a-f][0-9a-f]{0,19}$/i
const NOT_IN_A_NAME = /^\ufeff|[\p{Cc}\ufffd]/u

/** Undefined if no claim can have this key. @throws EtcdError */
export function textOf(key: Buffer): string | undefined {
  if (key.length === 0) throw ETCD_ERRORS.emptyKey
  const text = isUtf8(key) ? key.toString() : undefined
  return text === undefined || NOT_IN_A_NAME.test(text) ? undefined : text
}

/** @throws EtcdError */
export function nameOf(key: Buffer): string {
  const text = textOf(key)
  if (text !== undefined) return text
  throw lockkeeperError(STATUS.INVALID_ARGUMENT, 'a key must be UTF-8 text without control characters')
}

export function bytesOf({ name, key }: KeyId): Buffer {
  return Buffer.from(key === '' ? name : `${name}/${key}`)
}

/** The key that the Lock and Election services make. */
export function queueKeyOf(name: string, lease: LeaseId): KeyId {
  return { name, key: BigInt(lease).toString(16) }
}

/** The last part of the text as a key of the name before it. Undefined if there is no such name. */
export function splitKey(text: string): KeyId | undefined {
  const slash = text.lastIndexOf('/')
  return slash > 0 ? { name: text.slice(0, slash), key: text.slice(slash + 1) } : undefined
}

/** The name of a range, which is the prefix `name/`, the same without that key itself, or `name`. @throws EtcdError */
export function prefixOf(key: Buffer, rangeEnd: Buffer): Pick<Required<QueueQuery>, 'name' | 'prefixEnd'> {
  const prefix = key.at(-1) === 0 ? key.subarray(0, -1) : key
  const last = prefix.length - 1
  const isPrefix =
    rangeEnd.length === prefix.length &&
    rangeEnd[last] === prefix[last]! + 1 &&
    rangeEnd.subarray(0, last).equals(prefix.subarray(0, last))
  const name = isPrefix ? textOf(prefix)?.replace(/\/$/, '') : undefined
  if (!name) throw notServed('a range that is not the prefix of one lock')
  return { name, prefixEnd: prefix.at(-1) === SLASH ? '/' : '' }
}

/**
 * The **readings** of a key are the claims that it can stand for. `orders/42` has two: the queue key of the lease 42, which
 * comes first, and a raw key. The key is absent only if both are.
 */
export function readingsOf(text: string): KeyId[] {
  const split = splitKey(text)
  const raw = { name: text, key: '' }
  if (split?.key === GATE) return [split]
  return split !== undefined && LIKE_A_LEASE.test(split.key) ? [split, raw] : [raw]
}

/** Programs print an id in hex or decimal, signed or unsigned, in either case, and with or without leading zeros. */
export function endsWithLease({ key }: KeyId, lease: LeaseId): boolean {
  const digits = key.toLowerCase().replace(/^(-?)0+/, '$1')
  const ids = [BigInt(lease), BigInt.asUintN(64, BigInt(lease))]
  return ids.some((id) => digits === id.toString(16) || digits === id.toString())
}
