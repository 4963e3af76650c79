/**
 * The internal calls through which the Redis and etcd adapters reach the core. Each rejects with a
 * `RefusalError`.
 *
 * A **key** is an exclusive claim with a value. A **raw key** is the whole name: it is created only if the
 * name is free, and never waits. A **queue key** is one of several contenders for a name: it waits in the
 * same queue as native claims.
 *
 * An adapter evaluates a command against the state that it has read or assumed, and sends one `swap` with
 * that state and its writes. If the reply is `changed`, it evaluates the command again, against the keys in
 * that reply.
 *
 * - To take a lock, assume that the key is `ABSENT`. That needs one call, and no log write if the name is
 *   taken.
 * - To release or extend a lock, use an unconfirmed read, the state returned when it was taken, or a
 *   tentative swap.
 * - A command that writes nothing may reply only from a confirmed read, or from the keys of `changed`.
 *
 * Revisions are cluster-wide, and a grant's fencing token is its revision. So any revision at which a key is
 * read as granted also works as a token: it is at least the grant's token, and less than the next holder's.
 */
import { Packr } from 'msgpackr/pack'
import { type CodeName, RefusalError } from './refusal.js'

export const KEY_LIMITS = {
  /** The most keys in one swap or read. */
  keysMax: 128,
  /** The most queues in one read, and the most keys returned per queue. */
  queuesMax: 8,
  listedMax: 1_000,
  /**
   * The limit for a UTF-8 value. Binary values are stored as base64, so their limit is three quarters of
   * this.
   */
  valueBytesMax: 16 * 1024,
  /** The size of all values that one swap writes, as they are stored. */
  writtenBytesMax: 64 * 1024,
  /** The size of all values in one response. A larger read is refused with `LIMIT`. */
  readBytesMax: 1024 * 1024,
  keyTtlMsMax: 100_000 * 365.25 * 24 * 60 * 60 * 1000,
  ttlMsMax: 31 * 24 * 60 * 60 * 1000,
  leaseTtlMsMin: 100,
  /** A write takes effect within this time after reaching its node, or never. */
  writeMsMax: 5_000,
} as const

/** The `modRevision` of a key that does not exist. A raw key is absent only if its name is free. */
export const ABSENT = 0
/**
 * The `modRevision` of a raw key whose name is in use in another way: it is held by a native claim or a queue
 * key, has waiters or a stored result, is in cooldown, or is suspended. The revisions of keys that exist are
 * 2 or more.
 */
export const TAKEN = 1
/** In a tentative swap, `seen: PRESENT` requires the key to exist, at whatever revision the node knows. */
export const PRESENT = Number.MAX_SAFE_INTEGER

/**
 * A 64-bit integer other than 0, in decimal, without leading zeros. It is unique in the cluster, and not a
 * secret.
 */
export type LeaseId = string

export interface KeyId {
  /**
   * A valid name that does not begin with a byte order mark; otherwise the call is refused with `INVALID`.
   */
  readonly name: string
  /** The key within the name, in up to 64 bytes. It is '' for the raw key. */
  readonly key: string
}

/** If the key is `ABSENT` or `TAKEN`, all other fields are 0, '', false or undefined. */
export interface KeyState {
  readonly key: string
  /** `ABSENT`, `TAKEN`, or the revision of the last put. A grant after waiting does not change it. */
  readonly modRevision: number
  readonly createRevision: number
  /** The number of puts, starting at 1. */
  readonly version: number
  /**
   * The value. If the caller may not see it, it is undefined and matches nothing, `token` is 0 and `lease` is
   * ''.
   */
  readonly value: Buffer | undefined
  readonly isGranted: boolean
  /** The fencing token, or 0 while the key waits. */
  readonly token: number
  /** The key's lease, or '' if it has none. */
  readonly lease: LeaseId
  /**
   * The remaining TTL of the key or its lease, or undefined if it never expires. It is briefly 0 before the
   * key is removed.
   */
  readonly ttlLeftMs: number | undefined
  /** True if the key belongs to the calling user. Writing another user's key needs the permission `force`. */
  readonly isOwn: boolean
}

/** Selects queue keys of a name, by create revision. That is also the order in which they are granted. */
export interface QueueQuery {
  readonly name: string
  readonly order: 'oldestFirst' | 'newestFirst'
  /** The highest create revision to include, or 0 for no limit. */
  readonly createRevisionMax: number
  /** The most keys to return, from 0 to `listedMax`. */
  readonly limit: number
  /** Set this to compute `hasOthers` for the prefix `name + prefixEnd`. */
  readonly prefixEnd?: '' | '/'
}

export interface QueueState {
  readonly keys: readonly KeyState[]
  /** Whether `limit` has left out keys that the query selects. */
  readonly hasMore: boolean
  /** The number of queue keys of the name. It may include some that have just ended. */
  readonly count: number
  /** True if the name's raw key is `ABSENT`. */
  readonly isFree: boolean
  /**
   * True if the name is in use, but not held by its oldest queue key. etcd clients treat the oldest key as
   * the holder, so they must be shown a synthetic older key, the gate.
   */
  readonly hasGate: boolean
  /** The data of the name's first holder if `hasGate` is set and there is a holder. Otherwise it is empty. */
  readonly holderData: Buffer
  /**
   * True if the prefix that `prefixEnd` selects also covers a leased key that the caller may see, other than
   * this name's queue keys.
   */
  readonly hasOthers: boolean
}

/**
 * The keys and queues to read. A key needs the permission `read` or `acquire` for its name; with `acquire`
 * alone, other users' values are hidden. A user's own key needs no permission. A queue needs `read`.
 */
export interface KeysQuery {
  readonly keys: readonly KeyId[]
  readonly queues: readonly QueueQuery[]
  /**
   * Omits keys that the caller may not see, or whose name is too long. The call is then refused only if that
   * applies to every key.
   */
  readonly omitsRefused?: boolean
}

export interface WatchKeysRequest extends KeysQuery {
  /** If true, the watch ends with `NO_LEADER` when this node gives up waiting for a leader. */
  readonly needsLeader?: boolean
  /**
   * If this is above 0, the first response may show any state from this revision on, which can save the round
   * trip of a linearizable read.
   */
  readonly fromRevision?: number
}

export interface ReadKeysRequest extends KeysQuery {
  /**
   * If true, the read is linearizable. If false, it returns this node's possibly stale state at once, and is
   * exempt from the user's rate limit. Use an unconfirmed read only as the guess for a swap, and never show
   * it to a client.
   */
  readonly isConfirmed: boolean
  /** True if the caller owns one of the keys, which lets the read pass under overload. */
  readonly isOfHolder?: boolean
}

/** The state at one revision. Keys and queues are in the order of the query. */
export interface KeysSnapshot {
  readonly revision: number
  readonly keys: readonly KeyState[]
  readonly queues: readonly QueueState[]
  /** The positions in the query of the keys that `omitsRefused` has left out. */
  readonly omitted?: readonly number[]
}

export interface WatchFreedRequest {
  /** The prefix must contain a colon, because listeners are indexed by the part up to the first one. */
  readonly prefix: string
}

export interface FreedNames {
  readonly names: readonly string[]
}

/** Determines when a key expires. A queue key must have a lease, and cannot change it. */
export type KeyLifetime =
  /**
   * The key ends with this lease, which must be the same user's. Refused with `SESSION_EXPIRED` if the lease
   * is not renewable.
   */
  | { readonly kind: 'lease'; readonly lease: LeaseId }
  /** The key ends `ttlMs` (1 to `keyTtlMsMax`) after the swap. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  | { readonly kind: 'forever' }
  /** An existing key keeps its lifetime. */
  | { readonly kind: 'unchanged' }

export type KeyWrite =
  /** The key must exist. Removing another user's key is a force-release. */
  | { readonly kind: 'remove' }
  /**
   * Creates an `ABSENT` key or changes an existing one. An undefined value keeps the current value. The put
   * is `INVALID` for a `TAKEN` key, and for an absent key without a value. A queue key is refused with
   * `CONFLICT` if its name is used as a semaphore or for work that is done once.
   *
   * A raw key gets a new holder if `isNewHolder` is set, if it moves to or from a lease, or if it was another
   * user's. It then has a new token and the same create revision. A new holder is a `CONFLICT` on a suspended
   * name, and `INVALID` for a queue key.
   */
  | {
      readonly kind: 'put'
      readonly value: Buffer | undefined
      readonly lifetime: KeyLifetime
      readonly isNewHolder: boolean
    }

export interface SwappedKey extends KeyId {
  /** The `modRevision` that the key must have. For a queue key, other claims on the name are not compared. */
  readonly seen: number
  /**
   * Undefined if the key is only compared. A write needs the permission `acquire`, unless it removes the
   * user's own key.
   */
  readonly write: KeyWrite | undefined
}

/**
 * A write with a deadline. Redis and etcd commands have no sequence numbers, so without a deadline a delayed
 * release could free a later hold.
 */
export interface TimedWrite {
  /**
   * The `hostMs` time after which the write is refused with `NOT_LEADER`. The default is `writeMsMax` after
   * it is proposed.
   */
  readonly deadlineMs?: number
}

/**
 * Performs all writes or none, at most once. A swap that writes only existing keys counts as a renewal or
 * release, so it is exempt from rate limits and resource shortages. See `wasNotDone` for its failures.
 */
export interface SwapRequest extends TimedWrite {
  /** Each key may appear only once. A name with a put may have no other write. */
  readonly keys: readonly SwappedKey[]
  /**
   * The session label of each new key without a lease, in up to 256 bytes. It names the protocol and the
   * client.
   */
  readonly label: string
  /** How many client requests this swap combines, for the user's rate limit; 1 by default. */
  readonly requests?: number
  /**
   * True if the adapter has not read the keys. If this node's state or policy would reject the swap, the
   * reply is `changed` at once, without a revision or keys.
   */
  readonly isTentative?: boolean
}

export interface WrittenKey {
  /**
   * The revision of the write, or 0 if the key was only compared. After a put, it is the key's `modRevision`,
   * and a new key's `createRevision`.
   */
  readonly revision: number
  /** The fencing token after a put. It is 0 if the key waits, or if there was no put. */
  readonly token: number
}

/** `keys` are in the order of the request. */
export type SwapResponse =
  /** `revision` is taken right after the last write, before any grant that the swap causes. */
  | { readonly outcome: 'applied'; readonly revision: number; readonly keys: readonly WrittenKey[] }
  /** Nothing was written. `keys` has the current states, as from a confirmed read. */
  | { readonly outcome: 'changed'; readonly revision: number; readonly keys: readonly KeyState[] }

/**
 * The refusals that guarantee that nothing was written. `NOT_LEADER` here means that the write did not reach
 * a leader in time.
 */
const NOT_DONE: ReadonlySet<CodeName> = new Set([
  'BUSY',
  'CONFLICT',
  'INVALID',
  'LIMIT',
  'NOT_LEADER',
  'PERMISSION_DENIED',
  'SESSION_EXPIRED',
  'UNSUPPORTED',
] as const)

/**
 * True if a swap or lease grant that failed with this error had no effect, and never will. Otherwise the
 * outcome is unknown.
 */
export function wasNotDone(error: unknown): boolean {
  return error instanceof RefusalError && NOT_DONE.has(error.code)
}

/**
 * Creates a lease, which counts toward its user's quota of sessions. Refused with `CONFLICT` if the id
 * exists.
 */
export interface GrantLeaseRequest extends TimedWrite {
  /** The id, or '' to let the core choose a positive one. */
  readonly lease: LeaseId
  /** The TTL, from `leaseTtlMsMin` to `ttlMsMax`. */
  readonly ttlMs: number
  readonly label: string
}

/**
 * Another user's lease is refused with `PERMISSION_DENIED`. A lease is reported as missing only after a
 * confirmed read.
 */
export interface LeaseRequest {
  readonly lease: LeaseId
}

export interface LeaseResponse {
  readonly revision: number
  readonly lease: LeaseId
  /** The granted TTL, or 0 if the lease was not found or not renewed. */
  readonly ttlMs: number
}

export interface LeaseDetails extends LeaseResponse {
  readonly ttlLeftMs: number
  /** The lease's oldest keys, up to `listedMax`. */
  readonly keys: readonly KeyId[]
}

/**
 * Field lists that both ends know in advance, so that msgpackr sends only the values of a swap and its
 * response.
 */
const STRUCTURES = [
  ['keys', 'label', 'deadlineMs'],
  ['keys', 'label', 'deadlineMs', 'requests'],
  ['keys', 'label', 'isTentative', 'deadlineMs'],
  ['keys', 'label', 'isTentative', 'deadlineMs', 'requests'],
  ['name', 'key', 'seen', 'write'],
  ['kind'],
  ['kind', 'ttlMs'],
  ['kind', 'lease'],
  ['kind', 'value', 'lifetime', 'isNewHolder'],
  ['outcome', 'revision', 'keys'],
  ['revision', 'token'],
]
const packr = new Packr({
  structures: STRUCTURES,
  maxSharedStructures: STRUCTURES.length,
  int64AsType: 'number',
})

/**
 * Rejects names that begin with a byte order mark. msgpackr without its native add-on would drop the mark,
 * changing the name.
 */
function checkNames({ keys = [], queues = [], prefix = '' }: Partial<KeysQuery & WatchFreedRequest>): void {
  const hasMark = ({ name }: { readonly name: string }): boolean => name.startsWith('\ufeff')
  if (keys.some(hasMark) || queues.some(hasMark) || hasMark({ name: prefix }))
    throw new RefusalError('INVALID', 'a key must not begin with a byte order mark (U+FEFF); remove it')
}

/** The buffers in a decoded message are views of its bytes. */
function keyCall<Request extends object, Response, Stream extends boolean>(
  name: string,
  responseStream: Stream,
) {
  return {
    path: `/lockkeeper.internal.Keys/${name}`,
    requestStream: false as const,
    responseStream,
    requestSerialize: (request: Request): Buffer => {
      checkNames(request)
      return packr.pack(request)
    },
    requestDeserialize: (bytes: Buffer): Request => packr.unpack(bytes),
    responseSerialize: (response: Response): Buffer => packr.pack(response),
    responseDeserialize: (bytes: Buffer): Response => packr.unpack(bytes),
  }
}

export const KEY_CALLS = {
  readKeys: keyCall<ReadKeysRequest, KeysSnapshot, false>('ReadKeys', false),
  swap: keyCall<SwapRequest, SwapResponse, false>('Swap', false),
  /**
   * Sends the query's result at once, as a confirmed read unless `fromRevision` is set, and again whenever it
   * may have changed. A queue key is resent when that key changes. A raw key or a queue is resent on any
   * change to the name, such as the end of a cooldown. No wakeup is lost, but changes are merged: a key that
   * was deleted and recreated just shows a new create revision. A response may equal the previous one.
   *
   * The call also needs the permission `watch`, and counts toward the quota of watches. After `NO_LEADER`,
   * watch again.
   */
  watchKeys: keyCall<WatchKeysRequest, KeysSnapshot, true>('WatchKeys', true),
  /**
   * Responds once at the start, and then with the names under the prefix that have become free and still are.
   * It needs `watch` for the prefix, and omits denied names. The stream ends if there is no leader, or with
   * `BUSY` for a slow consumer.
   */
  watchFreed: keyCall<WatchFreedRequest, FreedNames, true>('WatchFreed', true),
  grantLease: keyCall<GrantLeaseRequest, LeaseResponse, false>('GrantLease', false),
  /**
   * Renews a lease, but never revives an ended one. Renewal also fails once one of the lease's keys was
   * removed by force, or stopped waiting for lack of permission: the client watches only the lease, and would
   * not notice otherwise. The other keys stay until the lease expires.
   */
  renewLease: keyCall<LeaseRequest, LeaseResponse, false>('RenewLease', false),
  /** This read is linearizable. */
  getLease: keyCall<LeaseRequest, LeaseDetails, false>('GetLease', false),
  /** Ends the lease and its keys. The call is idempotent. */
  revokeLease: keyCall<LeaseRequest & TimedWrite, LeaseResponse, false>('RevokeLease', false),
}
