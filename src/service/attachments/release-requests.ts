import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Notice, SessionId, Token } from '../../machine/commands/command.js'

/** Beyond this, the requests to the sessions that have waited for longest are forgotten, which includes those that have ended. */
const REQUESTS_MAX = 10_000
/** Holders ask often, so the others follow soon. */
const REQUESTS_PER_REPLY_MAX = 64
/** To forget all 10,000 in one renewal took up to 25 ms. */
export const FORGOTTEN_PER_REPLY_MAX = 1_000

interface RememberedRequest extends Linked<RememberedRequest> {
  notice: Notice
}

interface AskedSession extends Linked<AskedSession> {
  readonly id: SessionId
  /** In the order in which they are returned next. */
  readonly requests: LinkedList<RememberedRequest>
}

/**
 * Requests to release a claim, for holders without a stream, which ask now and then. Each node remembers those that it has applied
 * since it was started.
 */
export class ReleaseRequests {
  /** By their last request or reply, the oldest first. */
  readonly #sessions = new LinkedList<AskedSession>()
  readonly #bySession: LinearHashMap<AskedSession>
  readonly #byClaim: LinearHashMap<RememberedRequest>

  /** `hashSeed`: see `LinearHashMap`. */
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

  /** The claims that they are for may have been released. */
  has(session: SessionId): boolean {
    return this.#byClaim.size > 0 && this.#bySession.get(String(session)) !== undefined
  }

  /**
   * The requests for one reply, of claims that are still held. If there are more, the next call returns the next ones.
   * Requests for other claims are forgotten, up to `FORGOTTEN_PER_REPLY_MAX` of them: the reply ends there.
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
