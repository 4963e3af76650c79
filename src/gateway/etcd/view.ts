/**
 * Presents claims as etcd keys.
 *
 * An etcd client concludes that it holds a lock when it sees no older key under the prefix. The state machine
 * may decide otherwise, because of a priority, a steal, a successor, a cooldown or a suspension. So claims
 * without a queue key are hidden, and one made-up key, **the gate**, stands for all these cases. It is older
 * than any other key, and exists while the name is in use but its oldest queue key is not granted. A queue
 * key is thus the oldest only if it is granted.
 */
import { ABSENT, type KeyState, type QueueQuery, type QueueState, TAKEN } from '../../protocol/key-calls.js'
import { bytesOf, GATE, NO_LEASE } from './key-names.js'
import type { EtcdHeader, EtcdKeyValue } from './wire/etcd.js'

export const EMPTY = Buffer.alloc(0)
/**
 * Replaces a value that is missing or hidden from the client. An empty value could be mistaken for the
 * client's own.
 */
const HIDDEN_VALUE = Buffer.from('(in use by another client of Lockkeeper)')

export function headerAt(revision: number): EtcdHeader {
  return { clusterId: '0', memberId: '0', revision, raftTerm: 0 }
}

export function keyValueOf(name: string, state: KeyState): EtcdKeyValue | undefined {
  const { key, createRevision, modRevision, version, value = HIDDEN_VALUE, lease } = state
  if (modRevision === ABSENT) return undefined
  if (modRevision === TAKEN) return madeUp(bytesOf({ name, key }), value)
  return {
    key: bytesOf({ name, key }),
    createRevision,
    modRevision,
    version,
    value,
    lease: lease || NO_LEASE,
  }
}

/**
 * Returns the name's gate, if it has one. Its value is the holder's data, so that observers see a native
 * leader.
 */
export function gateOf(
  name: string,
  { hasGate, holderData }: Pick<QueueState, 'hasGate' | 'holderData'>,
): EtcdKeyValue | undefined {
  return hasGate ? madeUp(bytesOf({ name, key: GATE }), holderData) : undefined
}

/**
 * True for a placeholder: a gate, or a key whose name is otherwise in use, as by a native client. Its
 * revisions don't change.
 */
export function isMadeUp({ createRevision }: EtcdKeyValue): boolean {
  return createRevision === TAKEN
}

export function oldestKeys(name: string, limit: number): QueueQuery {
  return { name, order: 'oldestFirst', createRevisionMax: 0, limit }
}

/** Returns a prefix's oldest key, given the result of `oldestKeys`. */
export function holderOf(name: string, queue: QueueState): EtcdKeyValue | undefined {
  return gateOf(name, queue) ?? (queue.keys[0] && keyValueOf(name, queue.keys[0]))
}

export function isSameKeyValue(a: EtcdKeyValue, b: EtcdKeyValue): boolean {
  return a.modRevision === b.modRevision && a.key.equals(b.key) && a.value.equals(b.value)
}

function madeUp(key: Buffer, value: Buffer): EtcdKeyValue {
  return { key, createRevision: TAKEN, modRevision: TAKEN, version: 1, value, lease: NO_LEASE }
}
