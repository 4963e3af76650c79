/**
 * The calls through which adapters for other protocols reach the core. Both ends are one build, so they are not in the
 * public contract. Each rejects with a `RefusalError`.
 *
 * A **key** is an exclusive claim with a value. A **raw key** is the whole name: it is created only if the name is free,
 * and never waits. A **queue key** is one of several contenders for a name: it waits in the same queue as native claims.
 *
 * An adapter evaluates a command against what it has read or assumed, and sends one `swap` with what it saw and what it
 * writes. If the reply is `changed`, it evaluates the command again, against the keys in that reply.
 *
 * - To take a lock, assume that the key is `ABSENT`: one call, which writes nothing to the log if the name is taken.
 * - To release or extend one, use an unconfirmed read, the state that was returned when it was taken, or a tentative swap.
 * - A command that writes nothing may reply only from a confirmed read, or from the keys of `changed`.
 *
 * Revisions are those of the whole cluster. The fencing token of a grant is its revision, so a revision at which a key
 * is read as granted is a token too: at least that of its grant, and less than that of the next holder.
 */
import { Packr } from 'msgpackr/pack'
import { type CodeName, RefusalError } from './refusal.js'

export const KEY_LIMITS = {
  /** In one swap or read. */
  keysMax: 128,
  /** In one read, and the keys that are returned of each. */
  queuesMax: 8,
  listedMax: 1_000,
  /** The size of a value that is UTF-8. Other values are stored as base64, and can have three quarters of it. */
  valueBytesMax: 16 * 1024,
  /** The size of all values that one swap writes, as they are stored. */
  writtenBytesMax: 64 * 1024,
  /** The size of all values in one response. A read of more is refused with `LIMIT`. */
  readBytesMax: 1024 * 1024,
  /** The longest TTL of a key is 100,000 years. */
  keyTtlMsMax: 100_000 * 365.25 * 24 * 60 * 60 * 1000,
  /** The longest TTL of a lease. */
  ttlMsMax: 31 * 24 * 60 * 60 * 1000,
  leaseTtlMsMin: 100,
  /** A write takes effect within this time of reaching its node, or never. */
  writeMsMax: 5_000,
} as const

/** The `modRevision` of a key that does not exist. A raw key is absent only if its name is free. */
export const ABSENT = 0
/**
 * The `modRevision` of a raw key whose name is in use in another way: it is held by a native claim or a queue key, has
 * waiters or a stored result, is in cooldown, or is suspended. The revisions of keys that exist are 2 or more.
 */
export const TAKEN = 1
/** In a tentative swap, a key that is seen as this must exist, with whatever revision the node knows of it. */
export const PRESENT = Number.MAX_SAFE_INTEGER

/** A 64-bit integer other than 0, in decimal, without leading zeros. It is unique in the cluster, and not a secret. */
export type LeaseId = string

export interface KeyId {
  /** A valid name that does not begin with a byte order mark; otherwise the call is refused with `INVALID`. */
  readonly name: string
  /** '' for the raw key. Otherwise up to 64 bytes of text that tell the queue keys of the name apart. */
  readonly key: string
}

/** If the key is `ABSENT` or `TAKEN`, all other fields are 0, '', false or undefined. */
export interface KeyState {
  /** As in `KeyId`. */
  readonly key: string
  /** `ABSENT`, `TAKEN`, or the revision of the last put. A grant after waiting does not change it. */
  readonly modRevision: number
  readonly createRevision: number
  /** Counts the puts, from 1. */
  readonly version: number
  /** Undefined matches no value. It is also undefined, with `token` 0 and `lease` '', if the caller may not see it. */
  readonly value: Buffer | undefined
  readonly isGranted: boolean
  /** The fencing token; 0 while it waits. */
  readonly token: number
  /** '' if it has none. */
  readonly lease: LeaseId
  /** The time left to the key or its lease; undefined if it never expires. It is 0 for a moment before the key is gone. */
  readonly ttlLeftMs: number | undefined
  /** It belongs to the user of the caller. To write another user's key takes the permission `force`. */
  readonly isOwn: boolean
}

/** Selects queue keys of a name, by create revision. That is also the order in which they are granted. */
export interface QueueQuery {
  readonly name: string
  readonly order: 'oldestFirst' | 'newestFirst'
  /** Inclusive; 0: no limit. */
  readonly createRevisionMax: number
  /** From 0 to `listedMax`. */
  readonly limit: number
  /** Asks for `hasOthers`. The prefix that the client has named is `name` and then this. */
  readonly prefixEnd?: '' | '/'
}

export interface QueueState {
  readonly keys: readonly KeyState[]
  /** Whether `limit` has left out keys that the query selects. */
  readonly hasMore: boolean
  /** The number of queue keys of the name. It may include some that have just ended. */
  readonly count: number
  /** The raw key of the name is `ABSENT`. */
  readonly isFree: boolean
  /**
   * The name is not free, and its oldest queue key, if there is one, is not granted. A client that takes the oldest key
   * for the holder must then be shown an older one: the gate.
   */
  readonly hasGate: boolean
  /** With a gate: the data of the first holder. Otherwise, or if there is none, empty. */
  readonly holderData: Buffer
  /** A key with a lease that the caller may see is below the prefix, and is not a queue key of the name. */
  readonly hasOthers: boolean
}

/**
 * A key needs the permission `read` or `acquire` for its name; with `acquire` alone, the values of other users are
 * hidden. A user's own key needs no permission. A queue needs `read`.
 */
export interface KeysQuery {
  readonly keys: readonly KeyId[]
  readonly queues: readonly QueueQuery[]
  /** Keys that the caller may not see, or whose name is too long, are left out. The call is refused only if all are. */
  readonly omitsRefused?: boolean
}

export interface WatchKeysRequest extends KeysQuery {
  /** The watch ends with `NO_LEADER` when this node gives up waiting for a leader. */
  readonly needsLeader?: boolean
  /** If this is above 0, the first response may show any state from this revision on, which can save a round of heartbeats. */
  readonly fromRevision?: number
}

export interface ReadKeysRequest extends KeysQuery {
  /**
   * True: the read is linearizable. False: it shows this node's state at once, which may be arbitrarily old, and does
   * not count toward the user's rate. That is only good as the guess for a swap: never show it to a client.
   */
  readonly isConfirmed: boolean
  /** The gateway has found that the caller owns one of the keys: see `purposeOf`. */
  readonly isOfHolder?: boolean
}

/** The state at one revision, in the order of the query. */
export interface KeysSnapshot {
  readonly revision: number
  readonly keys: readonly KeyState[]
  readonly queues: readonly QueueState[]
  /** The positions in the query of the keys that `omitsRefused` has left out. */
  readonly omitted?: readonly number[]
}

export interface WatchFreedRequest {
  /** It has a colon. */
  readonly prefix: string
}

export interface FreedNames {
  readonly names: readonly string[]
}

/** When a key ends. A queue key must have a lease, and keeps it. */
export type KeyLifetime =
  /** With this lease of the same user. `SESSION_EXPIRED` if `renewLease` would not renew it. */
  | { readonly kind: 'lease'; readonly lease: LeaseId }
  /** This long after the swap: from 1 to `keyTtlMsMax`. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  | { readonly kind: 'forever' }
  /** Only for a key that exists. */
  | { readonly kind: 'unchanged' }

export type KeyWrite =
  /** The key must exist. Removing another user's key is a force-release. */
  | { readonly kind: 'remove' }
  /**
   * Creates a key that is `ABSENT`, or changes one that exists; `TAKEN` is refused with `INVALID`. So is an undefined
   * value, which keeps the present one, for a key that is absent. A queue key is refused with `CONFLICT` if its name is a
   * semaphore, or work that is done once.
   *
   * A raw key gets a new holder if `isNewHolder` is set, if it moves to or from a lease, or if it was another user's: a
   * new claim of the caller succeeds the old one, with a new token and the same create revision. That is a `CONFLICT` on
   * a suspended name, and `INVALID` for a queue key.
   */
  | {
      readonly kind: 'put'
      readonly value: Buffer | undefined
      readonly lifetime: KeyLifetime
      readonly isNewHolder: boolean
    }

export interface SwappedKey extends KeyId {
  /** The `modRevision` that the key must have. A queue key expects nothing of the other claims on its name. */
  readonly seen: number
  /** Undefined: it is only compared. A write needs the permission `acquire`, unless it removes the user's own key. */
  readonly write: KeyWrite | undefined
}

/** Nothing tells a late command of these clients from a new one, so a late release could free a later hold. */
export interface TimedWrite {
  /** After this time of `hostMs`, it is refused with `NOT_LEADER`. By default, it has `writeMsMax` from its proposal. */
  readonly deadlineMs?: number
}

/**
 * Performs all writes or none, at most once. A swap that creates no key counts as a renewal or a release: it passes
 * rate limits and shortages. See `wasNotDone` for its failures.
 */
export interface SwapRequest extends TimedWrite {
  /** Each key once. A name with a put has no other write. */
  readonly keys: readonly SwappedKey[]
  /** Shown to operators as the session of each new key without a lease: the protocol and the client. Text of up to 256 bytes. */
  readonly label: string
  /** How many requests count toward the user's rate; 1 by default. */
  readonly requests?: number
  /**
   * The adapter has read nothing. If this node's state or policy gives any reason against the swap, the reply is `changed`
   * at once, without a revision and without keys.
   */
  readonly isTentative?: boolean
}

export interface WrittenKey {
  /** The revision of the write: the key's `modRevision` after a put, and its create revision if it is new. 0 without a write. */
  readonly revision: number
  /** After a put, the token; 0 if the key waits. 0 without a put. */
  readonly token: number
}

/** `keys` are in the order of the request. */
export type SwapResponse =
  /** `revision`: right after the last write, before any grant that follows from it. */
  | { readonly outcome: 'applied'; readonly revision: number; readonly keys: readonly WrittenKey[] }
  /** Nothing was written. These are the present states, as a confirmed read returns them. */
  | { readonly outcome: 'changed'; readonly revision: number; readonly keys: readonly KeyState[] }

/** Here `NOT_LEADER` means that the node could not get the write to a leader in time. */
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

/** Whether a swap or a grant that failed with this error has had no effect, and never will. Otherwise that is unknown. */
export function wasNotDone(error: unknown): boolean {
  return error instanceof RefusalError && NOT_DONE.has(error.code)
}

/** `CONFLICT` if a lease with this id exists. A lease is a session of its user, and counts in the quota of sessions. */
export interface GrantLeaseRequest extends TimedWrite {
  /** '': the core chooses a positive one. */
  readonly lease: LeaseId
  /** From `leaseTtlMsMin` to `ttlMsMax`. */
  readonly ttlMs: number
  /** As in `SwapRequest`. */
  readonly label: string
}

/** Another user's lease is refused with `PERMISSION_DENIED`. A lease is reported as missing only after a confirmed read. */
export interface LeaseRequest {
  readonly lease: LeaseId
}

export interface LeaseResponse {
  readonly revision: number
  readonly lease: LeaseId
  /** As it was granted; 0 if the lease was not found, or not renewed. */
  readonly ttlMs: number
}

export interface LeaseDetails extends LeaseResponse {
  readonly ttlLeftMs: number
  /** The first `listedMax`, oldest first. */
  readonly keys: readonly KeyId[]
}

/** Both ends know these lists of fields, so a swap and its response carry only values. Other objects carry their own list. */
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

/** Without its optional add-on, msgpackr drops a byte order mark at the beginning of a text: that would be another name. */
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
   * Sends the result of the query at once, as a confirmed read unless `fromRevision` is set, and again after it may have changed: for a queue key
   * when that key changes, and for a raw key or a queue when anything about the name does, such as the end of a cooldown
   * or a suspension. No wakeup is lost, but changes are merged: a key that was removed and created again only has
   * another create revision. A response may equal the one before.
   *
   * It needs the permission `watch` too, and counts in the quota of watches. After `NO_LEADER`, watch again.
   */
  watchKeys: keyCall<WatchKeysRequest, KeysSnapshot, true>('WatchKeys', true),
  /**
   * Responds when it has begun, and then with the names with the prefix that have become free and still are. It needs
   * `watch` for the prefix, and omits the names for which that is denied. It ends without a leader, and with `BUSY` for a slow consumer.
   */
  watchFreed: keyCall<WatchFreedRequest, FreedNames, true>('WatchFreed', true),
  grantLease: keyCall<GrantLeaseRequest, LeaseResponse, false>('GrantLease', false),
  /**
   * Never revives a lease. One that has lost a key by force, or a waiting key for want of a permission, is not renewed
   * either: its client watches only the lease. It keeps its other keys until it expires.
   */
  renewLease: keyCall<LeaseRequest, LeaseResponse, false>('RenewLease', false),
  /** A confirmed read. */
  getLease: keyCall<LeaseRequest, LeaseDetails, false>('GetLease', false),
  /** Ends the lease and its keys. It may be repeated. */
  revokeLease: keyCall<LeaseRequest & TimedWrite, LeaseResponse, false>('RevokeLease', false),
}
