import type { Notice, SessionId, Token } from '../machine/commands/command.js'

/** Beyond this, the requests to the sessions that have waited for longest are forgotten. */
const REQUESTS_MAX = 10_000
/** What is left then. To find the oldest key of a Map takes as long as to skip all that were deleted, so it is rarely done. */
const REQUESTS_KEPT = 9_000
/** Holders ask often, so the others follow soon. */
const REQUESTS_PER_REPLY_MAX = 64

/**
 * Requests to release a claim, for holders without a stream, which ask now and then. Each node remembers those that it has applied
 * since it was started.
 */
export class ReleaseRequests {
  readonly #bySession = new Map<SessionId, Map<Token, Notice>>()
  #count = 0

  add(session: SessionId, notice: Notice): void {
    const requests = this.#bySession.get(session) ?? new Map<Token, Notice>()
    this.#bySession.set(session, requests)
    this.#count -= requests.size
    requests.set(notice.token, notice)
    this.#count += requests.size
    if (this.#count <= REQUESTS_MAX) return
    for (const oldest of this.#bySession.keys()) {
      if (this.#count <= REQUESTS_KEPT) return
      this.forget(oldest)
    }
  }

  /**
   * The requests for one reply, of claims that are still held. If there are more, the next call returns the next ones.
   * Requests for other claims are forgotten.
   */
  next(session: SessionId, isHeld: (token: Token) => boolean): readonly Notice[] {
    const requests = this.#bySession.get(session)
    if (requests === undefined) return []
    this.forget(session)
    const held: Notice[] = []
    for (const [token, notice] of requests) {
      if (held.length === REQUESTS_PER_REPLY_MAX) break
      requests.delete(token)
      if (isHeld(token)) held.push(notice)
    }
    for (const notice of held) requests.set(notice.token, notice)
    if (requests.size > 0) this.#bySession.set(session, requests)
    this.#count += requests.size
    return held
  }

  forget(session: SessionId): void {
    this.#count -= this.#bySession.get(session)?.size ?? 0
    this.#bySession.delete(session)
  }
}
