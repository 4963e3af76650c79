/**
 * No history is kept, so watch events are the differences between the states that a node reports. Changes may
 * be merged and events repeated, but a waiting client is always woken. That is enough for locks, whose
 * clients read again after each event.
 */
import type { KeysQuery, KeysSnapshot } from '../../protocol/key-calls.js'
import { OTHER_KEYS } from './etcd-error.js'
import { bytesOf, GATE, NO_LEASE, nameOf, prefixOf, readingsOf } from './key-names.js'
import { EMPTY, gateOf, holderOf, isMadeUp, isSameKeyValue, keyValueOf, oldestKeys } from './view.js'
import { type EtcdEvent, EtcdEventType, type EtcdKeyValue, type EtcdWatchCreation } from './wire/etcd.js'

/** The target of a watch: one key, or the holder of a prefix. */
export interface WatchedKey {
  readonly query: KeysQuery
  /** The key that a DELETE event names if we don't know which one the client has seen. */
  readonly key: Buffer
  /** Returns the key to show, or undefined if it is absent. */
  shown(snapshot: KeysSnapshot): EtcdKeyValue | undefined
  /** Returns the revision since which the shown key has been there. */
  since(snapshot: KeysSnapshot): number
}

/**
 * Watches only a prefix's holder, because observers take any PUT for a new leader. A waiter's PUT event is
 * delayed until its grant.
 */
export function watchedHolder(name: string): WatchedKey {
  return {
    query: { keys: [], queues: [oldestKeys(name, 1)] },
    key: bytesOf({ name, key: GATE }),
    shown: ({ queues }) => holderOf(name, queues[0]!),
    since: ({ queues }) => queues[0]!.keys[0]?.token ?? 0,
  }
}

/** Like a range, the watch is refused if the prefix covers keys of other locks. */
function watchedPrefix(key: Buffer, rangeEnd: Buffer): WatchedKey {
  const prefix = prefixOf(key, rangeEnd)
  const holder = watchedHolder(prefix.name)
  return {
    ...holder,
    query: { keys: [], queues: [{ ...holder.query.queues[0]!, ...prefix }] },
    shown(snapshot) {
      if (snapshot.queues[0]!.hasOthers) throw OTHER_KEYS
      return holder.shown(snapshot)
    },
  }
}

export function watchedKeyOf({ key, rangeEnd }: EtcdWatchCreation): WatchedKey {
  if (rangeEnd.length > 0) return watchedPrefix(key, rangeEnd)
  const text = nameOf(key)
  const readings = readingsOf(text)
  const id = readings[0]!
  if (id.key === GATE)
    return { ...watchedHolder(id.name), shown: ({ queues }) => gateOf(id.name, queues[0]!) }
  const shown = ({ keys }: KeysSnapshot): EtcdKeyValue | undefined =>
    keys.flatMap((state) => keyValueOf(state.key === '' ? text : id.name, state) ?? [])[0]
  return {
    query: { keys: readings, queues: [], omitsRefused: readings.length > 1 },
    key: bytesOf(id),
    shown,
    since: (snapshot) => shown(snapshot)?.createRevision ?? 0,
  }
}

/** Infers from the present state the events that may have happened at or after `startRevision`. */
export function eventsSince(watched: WatchedKey, snapshot: KeysSnapshot, startRevision: number): EtcdEvent[] {
  const { revision } = snapshot
  const shown = watched.shown(snapshot)
  if (shown === undefined) return [deletion(watched.key, revision, undefined)]
  if (isMadeUp(shown)) return startRevision <= revision ? [putEvent(shown, revision, undefined)] : []
  const since = watched.since(snapshot)
  return [
    ...(since > startRevision ? [deletion(watched.key, since - 1, undefined)] : []),
    ...(Math.max(since, shown.modRevision) >= startRevision ? [putEvent(shown, revision, undefined)] : []),
  ]
}

export function eventsBetween(
  before: EtcdKeyValue | undefined,
  after: EtcdKeyValue | undefined,
  revision: number,
): EtcdEvent[] {
  if (before === undefined) return after === undefined ? [] : [putEvent(after, revision, undefined)]
  if (after === undefined) return [deletion(before.key, revision, before)]
  if (after.createRevision !== before.createRevision)
    return [deletion(before.key, revision, before), putEvent(after, revision, undefined)]
  return isSameKeyValue(before, after) ? [] : [putEvent(after, revision, before)]
}

/**
 * A made-up key gets the current revision, because a client resumes its watch after its last event's mod
 * revision.
 */
function putEvent(kv: EtcdKeyValue, revision: number, prevKv: EtcdKeyValue | undefined): EtcdEvent {
  return { type: EtcdEventType.PUT, kv: isMadeUp(kv) ? { ...kv, modRevision: revision } : kv, prevKv }
}

function deletion(key: Buffer, modRevision: number, prevKv: EtcdKeyValue | undefined): EtcdEvent {
  const kv = { key, createRevision: 0, modRevision, version: 0, value: EMPTY, lease: NO_LEASE }
  return { type: EtcdEventType.DELETE, kv, prevKv }
}
