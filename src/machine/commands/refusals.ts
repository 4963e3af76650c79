import { LIMITS } from './limits.js'

/**
 * Nodes compare digests of their replies, which include these codes. So the code for a given refusal may
 * change only with the feature level. Messages may change at any time.
 */
export const REFUSAL_CODES = [
  'TIMEOUT', // The wait limit has passed, or the name was not free and `waitMs` was 0.
  'CANCELLED', // The request's own session has cancelled it.
  'NOT_HELD', // What the request refers to does not exist, such as a claim with that token.
  'SESSION_EXPIRED', // The session has expired or was closed.
  'SESSION_UNKNOWN', // No session ever had this id.
  'SESSION_FOREIGN', // The key does not match the session.
  'STALE_REQUEST', // The slot already has a newer request.
  'LIMIT',
  'INVALID', // The request is malformed or contradicts itself.
  'CONFLICT', // The name is suspended, or in use with another capacity or fingerprint.
  'DEADLOCK', // The claim's owner would wait for itself.
  'BUSY', // A temporary obstacle, such as leftovers. The client should retry.
  'UNSUPPORTED', // The command is unknown, or above the cluster's feature level.
  'PERMISSION_DENIED',
] as const

export interface Refused {
  readonly kind: 'refused'
  readonly code: (typeof REFUSAL_CODES)[number]
  readonly message: string
  /** The limit that was reached, if the code is `LIMIT`. */
  readonly limit?: number
  /** Set with `BUSY` if retrying on another node would not help. */
  readonly onEveryNode?: boolean
}

/** Messages must spell fields as the public API does, such as `wait_ms`. */
export function refuse(code: Refused['code'], message: string): Refused {
  return { kind: 'refused', code, message }
}

// Frequent refusals are shared constants, so a slot that stores one needs only a reference.
export const NOT_FREE = refuse('TIMEOUT', 'not free now; to wait in the queue, leave out if_available')
export const WAIT_TIMED_OUT = refuse('TIMEOUT', 'wait_ms has passed; acquire again, or wait longer')
export const TOO_LATE = refuse('TIMEOUT', 'the write has reached the log too late; send it again')
export const CANCELLED = refuse('CANCELLED', 'cancelled by its own session; acquire again with a new seq')
export const SESSION_EXPIRED = refuse('SESSION_EXPIRED', 'the session expired or was closed; open a new one')
export const SESSION_UNKNOWN = refuse('SESSION_UNKNOWN', 'no such session was ever opened; open one')
export const SESSION_FOREIGN = refuse(
  'SESSION_FOREIGN',
  'the key is not this session’s; open one of your own',
)
export const STALE_REQUEST = refuse(
  'STALE_REQUEST',
  'the slot has moved on to a higher seq; drop this request',
)
export const SLOT_BUSY = refuse(
  'INVALID',
  'the slot’s acquire still waits; cancel it first, or use another slot',
)
export const OTHER_REQUEST = refuse(
  'INVALID',
  'another request was sent with this slot and seq, and its reply is remembered; send this one with a higher seq',
)
export const UNSUPPORTED = refuse('UNSUPPORTED', 'this version does not know the command; upgrade all nodes')
export const NOT_FOUNDED = refuse(
  'BUSY',
  'the cluster was restored from a backup and is still starting; repeat the request',
)
export const LEFTOVERS_IN_THE_WAY = refuse(
  'BUSY',
  'not performed, because claims that have ended are still being removed; send the same request again in a moment',
)
export const SEARCH_POSTPONED = refuse(
  'BUSY',
  'not performed, because the cluster is busy with long searches for deadlocks; send the same request again in a moment',
)
export const EARLIER_SESSION_IS_OPEN: Refused = {
  ...refuse('BUSY', 'not performed, because after_session is still open; send the same request again later'),
  onEveryNode: true,
}
export const CLOCK_UNKNOWN: Refused = {
  ...refuse(
    'BUSY',
    'not performed, because the leader has not compared the clocks of the nodes yet; send the same request again in a moment',
  ),
  onEveryNode: true,
}
export const KEY_IS_HELD = refuse('TIMEOUT', 'a caller holds the key, and may still be working; wait for it')
export const KEY_IS_DONE = refuse('CONFLICT', 'the work is recorded as done')
export const KEY_HAS_OTHER_TOKEN = refuse('CONFLICT', 'the key has the record of another run; check it again')
export const KEY_HAS_NO_RECORD = refuse(
  'NOT_HELD',
  'the key has no record; to store a result for it, give ttl_ms',
)
export const TOKEN_NEVER_GRANTED = refuse(
  'NOT_HELD',
  'this token was never granted; release with the one you got',
)
export const TOKEN_FOREIGN = refuse(
  'NOT_HELD',
  'another session holds this token; only that session releases it',
)
export const NOT_A_SUCCESSOR = refuse(
  'INVALID',
  'the successor must be a waiting native claim on names of this exclusive claim, and on no others; see ListClaims',
)
export const NOT_SHARED = refuse(
  'INVALID',
  'upgrade_token must be that of a shared claim of this session, held once, on exactly these names',
)
export const NOT_EXCLUSIVE = refuse('INVALID', 'only an exclusive claim can be downgraded')
export const NO_RESULT_HERE = refuse('INVALID', 'a result is for a claim with a fingerprint')
export const NO_COOLDOWN_HERE = refuse('INVALID', 'a member leaves no cooldown; leave out cooldown_ms')
export const BASE_GONE = refuse('NOT_HELD', 'the shared claim that was to be upgraded is gone; acquire again')
export const UPGRADE_BEHIND = refuse(
  'DEADLOCK',
  'another reader waits to upgrade, or a successor to be granted, and each would wait for the other; release, and acquire exclusively',
)
export const NOBODY_HOLDS = refuse(
  'NOT_HELD',
  'nobody holds the name, or not with this token; check its holders',
)
export const NOT_SUSPENDED = refuse('NOT_HELD', 'the name is not suspended')
export const SEMAPHORE_IN_USE = refuse(
  'CONFLICT',
  'the semaphore has holders or waiters, which may disagree on its capacity; resize it, or wait until it is unused',
)
export const TOKEN_GONE = refuse('NOT_HELD', 'this session has released the claim already, or never held it')
export const PERMITS_GONE = refuse(
  'NOT_HELD',
  'the permits were granted, but have been lost or released since; acquire them again',
)
export const GRANTS_GONE = refuse(
  'NOT_HELD',
  'the locks were granted, but have all been lost or released since; acquire them again',
)
export const STORED_RESULT_GONE = refuse(
  'STALE_REQUEST',
  'the result that this request returned is no longer stored; acquire again with the next seq',
)
export const LEASE_GONE = refuse(
  'SESSION_EXPIRED',
  'the lease has ended, has lost a key by force, or was never granted; use a new one',
)
export const LEASE_FOREIGN = refuse(
  'PERMISSION_DENIED',
  'the lease belongs to another user; use one of your own',
)
export const LEASE_EXISTS = refuse('CONFLICT', 'a lease with this id exists; use another id')

export function endedByForce(note: string): Refused {
  return refuse(
    'NOT_HELD',
    `${withNote('the claim was ended by force', note)}: another client may hold its names`,
  )
}

export function otherUse(name: string, use: string): Refused {
  return refuse('CONFLICT', `'${name}' is in use as ${use}; use it in the same way, or use another name`)
}

export function missingId(key: string): Refused {
  return refuse(
    'INVALID',
    `the key ${quoted(key)} looks as if its id were missing, so other work would count as done; end it with the id of this work`,
  )
}

export function exceedsCapacity(name: string, capacity: number): Refused {
  return refuse('CONFLICT', `${quoted(name)} was resized to a capacity of ${capacity}; acquire fewer permits`)
}

export function suspended(name: string, note: string): Refused {
  return refuse(
    'CONFLICT',
    `${withNote(`'${name}' is suspended by an operator`, note)}; wait until it is resumed`,
  )
}

export function withNote(text: string, note: string): string {
  return note === '' ? text : `${text} (${note})`
}

/** A long text is quoted with this many characters from each end. */
const QUOTED_CHARACTERS = 32

/**
 * Quotes a text for a stored message, omitting the middle of a long text without splitting a surrogate pair.
 * It avoids regular expressions, which are too slow for an entry that quotes thousands of names.
 */
export function quoted(text: string): string {
  const unitsAt = (at: number): number => ((text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1)
  let [from, to] = [0, text.length]
  for (let k = 0; k < QUOTED_CHARACTERS && from < to; k++) {
    from += unitsAt(from)
    to -= unitsAt(to - 2)
  }
  // `join` copies its parts. A slice would keep the whole text in memory.
  return from < to ? ["'", text.slice(0, from), '...', text.slice(to), "'"].join('') : `'${text}'`
}

export function nameOfUser(user: string): string {
  return user === '' ? 'a client without a credential' : quoted(user)
}

export function permissionDenied(user: string, verb: string, name: string): Refused {
  const where = name === '' ? '' : ` for ${quoted(name)}`
  // `join` copies its parts. A template string could keep the whole name in memory.
  const message = [nameOfUser(user), ` has no permission '${verb}'`, where, '; see the access policy'].join(
    '',
  )
  return refuse('PERMISSION_DENIED', message)
}

export function limitReached(what: string, limit: number, remedy = 'release some first'): Refused {
  return beyond(limit, `at most ${limit} ${what}; ${remedy}`)
}

export function tooManyNames(quota: number): Refused {
  return limitReached(
    'names of this user',
    quota,
    'release some, or wait until its cooldowns and stored results end',
  )
}

export function beyond(limit: number, message: string): Refused {
  return { kind: 'refused', code: 'LIMIT', message, limit }
}

export const TOO_MANY_NAME_ATTRIBUTES = limitReached(
  'cooldowns, suspensions and stored results together',
  LIMITS.nameAttributesMax,
  'try again when some have ended',
)
