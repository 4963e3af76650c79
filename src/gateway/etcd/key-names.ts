/**
 * Which claim a key of etcd stands for. `name/<its lease>`, in hex or in decimal, is a queue key of `name`. `name/!` is the
 * gate of `name`. Any other key is the raw key of the name with the same text.
 */
import { isUtf8 } from 'node:buffer'
import { ABSENT, type KeyId, type KeyState, type LeaseId, TAKEN } from '../../protocol/key-calls.js'
import { STATUS } from '../../protocol/refusal.js'
import { ETCD_ERRORS, isRefusedAs, lockkeeperError, notServed } from './etcd-error.js'
import type { KeyCore } from './key-core.js'

export const GATE = '!'
/** The lease of a request or a key that has none. */
export const NO_LEASE = '0'

const LIKE_A_LEASE = /^-?[1-9a-f][0-9a-f]{0,18}$/
/** The leases that a server chooses are longer than this, and most numbers in names are not. */
const SHORT_NUMBER_LENGTH = 9
const NOT_IN_A_NAME = /^\ufeff|[\p{Cc}\ufffd]/u

/** `guess` may be out of date. */
export interface FoundKey {
  readonly id: KeyId
  readonly guess: KeyState
}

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
export function nameOfPrefix(key: Buffer, rangeEnd: Buffer): string {
  const prefix = key.at(-1) === 0 ? key.subarray(0, -1) : key
  const last = prefix.length - 1
  const isPrefix =
    rangeEnd.length === prefix.length &&
    rangeEnd[last] === prefix[last]! + 1 &&
    rangeEnd.subarray(0, last).equals(prefix.subarray(0, last))
  const name = isPrefix ? textOf(prefix)?.replace(/\/$/, '') : undefined
  if (!name) throw notServed('a range that is not the prefix of one lock')
  return name
}

/** What the key stands for, given the lease with which it is put. Undefined if only `findKey` can tell. */
export function knownKey(text: string, lease: string = NO_LEASE): KeyId | undefined {
  const split = splitKey(text)
  const raw = { name: text, key: '' }
  if (split?.key === GATE) return split
  if (split === undefined || !LIKE_A_LEASE.test(split.key)) return raw
  if (lease === NO_LEASE) return undefined
  return split.key === lease || split.key === queueKeyOf(split.name, lease).key ? split : raw
}

/**
 * For a key such as `orders/42`, which may be a raw key, or the queue key of the lease 42. It is the one that exists, or
 * else the likelier one. A role need not allow both names.
 */
export async function findKey(core: KeyCore, text: string): Promise<FoundKey> {
  const [queued, raw] = [splitKey(text)!, { name: text, key: '' }]
  const ids = queued.key.length > SHORT_NUMBER_LENGTH ? [queued, raw] : [raw, queued]
  const guess = await stateIfAllowed(core, ids[0]!, false)
  if (guess !== undefined && guess.modRevision > TAKEN) return { id: ids[0]!, guess }
  const states = await Promise.all(ids.map((id) => stateIfAllowed(core, id, true)))
  const allowed = states.flatMap((state, k) => (state === undefined ? [] : { id: ids[k]!, guess: state }))
  const found =
    allowed.find(({ guess }) => guess.modRevision > TAKEN) ??
    allowed.find(({ guess }) => guess.modRevision !== ABSENT) ??
    allowed[0]
  if (found === undefined) throw ETCD_ERRORS.permissionDenied
  return found
}

async function stateIfAllowed(core: KeyCore, id: KeyId, isConfirmed: boolean): Promise<KeyState | undefined> {
  try {
    return (await core.call('readKeys', { keys: [id], queues: [], isConfirmed })).keys[0]
  } catch (error) {
    if (isRefusedAs(error, 'PERMISSION_DENIED')) return undefined
    throw error
  }
}
