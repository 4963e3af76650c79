/**
 * Maps etcd keys to claims. `name/<its lease id>`, in hex or decimal, is a queue key: a contender for the
 * lock `name`. `name/!` is the gate of `name` (see view.ts). Any other key is a raw key, which locks the name
 * with the same text.
 */
import { isUtf8 } from 'node:buffer'
import type { KeyId, LeaseId, QueueQuery } from '../../protocol/key-calls.js'
import { STATUS } from '../../protocol/refusal.js'
import { ETCD_ERRORS, lockkeeperError, notServed } from './etcd-error.js'

export const GATE = '!'
export const NO_LEASE = '0'

const SLASH = 0x2f
const LIKE_A_LEASE = /^-?0{0,40}[1-9a-f][0-9a-f]{0,19}$/i
const NOT_IN_A_NAME = /^\ufeff|[\p{Cc}\ufffd]/u

/** Returns undefined if the key is not a valid name. @throws EtcdError */
export function textOf(key: Buffer): string | undefined {
  if (key.length === 0) throw ETCD_ERRORS.emptyKey
  const text = isUtf8(key) ? key.toString() : undefined
  return text === undefined || NOT_IN_A_NAME.test(text) ? undefined : text
}

/** @throws EtcdError if the key is not a valid name */
export function nameOf(key: Buffer): string {
  const text = textOf(key)
  if (text !== undefined) return text
  throw lockkeeperError(STATUS.INVALID_ARGUMENT, 'a key must be UTF-8 text without control characters')
}

export function bytesOf({ name, key }: KeyId): Buffer {
  return Buffer.from(key === '' ? name : `${name}/${key}`)
}

/** Returns the key that the Lock and Election services create. */
export function queueKeyOf(name: string, lease: LeaseId): KeyId {
  return { name, key: BigInt(lease).toString(16) }
}

/** Splits the text at its last slash into a name and a key. Returns undefined if no name precedes a slash. */
export function splitKey(text: string): KeyId | undefined {
  const slash = text.lastIndexOf('/')
  return slash > 0 ? { name: text.slice(0, slash), key: text.slice(slash + 1) } : undefined
}

/**
 * Returns the lock name that a range covers. The range must be the prefix `name/` (with or without that key
 * itself) or `name`. @throws EtcdError
 */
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
 * The **readings** of a key are the claims that it can stand for. `orders/42` has two, in this order: the
 * queue key of lease 42, and a raw key. The key is absent only if both are.
 */
export function readingsOf(text: string): KeyId[] {
  const split = splitKey(text)
  const raw = { name: text, key: '' }
  if (split?.key === GATE) return [split]
  return split !== undefined && LIKE_A_LEASE.test(split.key) ? [split, raw] : [raw]
}

/**
 * True if the key spells the lease id: in hex or decimal, signed or unsigned, in either case, with or without
 * leading zeros.
 */
export function endsWithLease({ key }: KeyId, lease: LeaseId): boolean {
  const digits = key.toLowerCase().replace(/^(-?)0+/, '$1')
  const ids = [BigInt(lease), BigInt.asUintN(64, BigInt(lease))]
  return ids.some((id) => digits === id.toString(16) || digits === id.toString())
}
