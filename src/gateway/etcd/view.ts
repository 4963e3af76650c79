/**
 * Claims as the keys of etcd.
 *
 * A client of etcd decides by itself that it holds a lock: when it sees no older key under the prefix. The state machine
 * may decide otherwise, for a priority, a steal, a successor, a cooldown or a suspension. So claims without a queue key
 * are not shown. One made-up key stands for all of that, **the gate**: it is older than any other, and exists while the
 * name is in use and its oldest queue key is not granted. So a queue key is the oldest only if it is granted.
 */
import { ABSENT, type KeyState, type QueueQuery, type QueueState, TAKEN } from '../../protocol/key-calls.js'
import { bytesOf, GATE, NO_LEASE } from './key-names.js'
import type { EtcdHeader, EtcdKeyValue } from './wire/etcd.js'

export const EMPTY = Buffer.alloc(0)
/** In place of a value that does not exist, or that the client may not see. An empty one could be the client's own. */
const HIDDEN_VALUE = Buffer.from('(in use by another client of Lockkeeper)')

export function headerAt(revision: number): EtcdHeader {
  return { clusterId: '0', memberId: '0', revision, raftTerm: 0 }
}

/** Undefined if the key is absent. */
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

/** Its value is the data of the holder, so that observers see a native leader. */
export function gateOf(
  name: string,
  { hasGate, holderData }: Pick<QueueState, 'hasGate' | 'holderData'>,
): EtcdKeyValue | undefined {
  return hasGate ? madeUp(bytesOf({ name, key: GATE }), holderData) : undefined
}

/** Whether it is a gate, or a name that is in use in another way. Its revisions don't show when it changes. */
export function isMadeUp({ createRevision }: EtcdKeyValue): boolean {
  return createRevision === TAKEN
}

export function oldestKeys(name: string, limit: number): QueueQuery {
  return { name, order: 'oldestFirst', createRevisionMax: 0, limit }
}

/** The oldest key of a prefix, from the result of `oldestKeys`. */
export function holderOf(name: string, queue: QueueState): EtcdKeyValue | undefined {
  return gateOf(name, queue) ?? (queue.keys[0] && keyValueOf(name, queue.keys[0]))
}

/** Whether both are one key after the same put. */
export function isSameKeyValue(a: EtcdKeyValue, b: EtcdKeyValue): boolean {
  return a.modRevision === b.modRevision && a.key.equals(b.key) && a.value.equals(b.value)
}

function madeUp(key: Buffer, value: Buffer): EtcdKeyValue {
  return { key, createRevision: TAKEN, modRevision: TAKEN, version: 1, value, lease: NO_LEASE }
}
