import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Notice, SessionId, Token } from '../../machine/commands/command.js'

/** The most release requests that are kept. Those of the longest-inactive sessions are forgotten first. */
const REQUESTS_MAX = 10_000
/** A reply carries at most this many release requests. The rest follow with later renewals. */
const REQUESTS_PER_REPLY_MAX = 64
/** Limits the cleanup in one renewal, because forgetting 10,000 requests at once takes up to 25 ms. */
export const FORGOTTEN_PER_REPLY_MAX = 1_000

interface RememberedRequest extends Linked<RememberedRequest> {
  notice: Notice
}

interface AskedSession extends Linked<AskedSession> {
  readonly id: SessionId
  /** The session's requests, in the order in which `next` will return them. */
  readonly requests: LinkedList<RememberedRequest>
}

/**
 * Keeps release requests for holders that have no stream, and so fetch them with their renewals. A node knows
 * only the requests that it has applied since its start.
 */
export class ReleaseRequests {
  /** The sessions, ordered by their last request or reply, oldest first. */
  readonly #sessions = new LinkedList<AskedSession>()
  readonly #bySession: LinearHashMap<AskedSession>
  readonly #byClaim: LinearHashMap<RememberedRequest>

  constructor(hashSeed: number) {
    this.#bySession = new LinearHashMap(hashSeed)
    this.#byClaim = new LinearHashMap(hashSeed)
  }

  add(session: SessionId, notice: Notice): void {
    const asked = this.#bySession.get(String(session)) ?? this.#addSession(session)
    moveToEnd(this.#sessions, asked)
    const key = keyOf(session, notice)
    const known = this.#byClaim.get(key)
    if (known !== undefined) {
      known.notice = notice
      return
    }
    const request = { notice, previous: undefined, next: undefined }
    asked.requests.append(request)
    this.#byClaim.set(key, request)
    if (this.#byClaim.size > REQUESTS_MAX) this.#forgetFirst(this.#sessions.oldest!)
  }

  /** True if the session has requests, even if their claims have been released since. */
  has(session: SessionId): boolean {
    return this.#byClaim.size > 0 && this.#bySession.get(String(session)) !== undefined
  }

  /**
   * Returns one reply's worth of requests for claims that are still held. Later calls return the rest in
   * rotation. Requests for claims that have ended are forgotten, at most `FORGOTTEN_PER_REPLY_MAX` per call.
   */
  next(session: SessionId, isHeld: (token: Token) => boolean): readonly Notice[] {
    const asked = this.#bySession.get(String(session))
    if (asked === undefined) return []
    moveToEnd(this.#sessions, asked)
    const held: Notice[] = []
    let forgotten = 0
    while (held.length < Math.min(asked.requests.size, REQUESTS_PER_REPLY_MAX)) {
      const request = asked.requests.oldest!
      if (isHeld(request.notice.token)) {
        held.push(request.notice)
        moveToEnd(asked.requests, request)
      } else if (forgotten++ < FORGOTTEN_PER_REPLY_MAX) this.#forgetFirst(asked)
      else break
    }
    return held
  }

  #addSession(id: SessionId): AskedSession {
    const asked: AskedSession = { id, requests: new LinkedList(), previous: undefined, next: undefined }
    this.#sessions.append(asked)
    this.#bySession.set(String(id), asked)
    return asked
  }

  #forgetFirst(asked: AskedSession): void {
    const { id, requests } = asked
    const request = requests.oldest!
    requests.remove(request)
    this.#byClaim.delete(keyOf(id, request.notice))
    if (requests.size > 0) return
    this.#sessions.remove(asked)
    this.#bySession.delete(String(id))
  }
}

function keyOf(session: SessionId, { token }: Notice): string {
  return `${session}/${token}`
}

function moveToEnd<T extends Linked<T>>(list: LinkedList<T>, item: T): void {
  list.remove(item)
  list.append(item)
}
