import { LinearHashMap } from '../../collections/linear-hash-map.js'
import type { Notice, SessionId } from '../../machine/commands/command.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { SessionEvent } from '../attachments/attachments.js'

/**
 * The most streams of a session on one node. A client needs a second one while it replaces a connection. More
 * would multiply the notices and replies, which go to every stream.
 */
const STREAMS_PER_SESSION_MAX = 2

export interface WelcomedStream {
  onNotice(notice: Notice): void
  onSessionEnded(reason: 'expired' | 'closed'): void
  refuse(refusal: RefusalError): void
}

/** The streams of each session. If there are too many, the oldest one is ended. */
export class SessionStreams {
  /**
   * Each list has the oldest stream first. It is replaced instead of modified, because streams leave while
   * they are notified.
   */
  readonly #bySession: LinearHashMap<readonly WelcomedStream[]>

  constructor(hashSeed: number) {
    this.#bySession = new LinearHashMap(hashSeed)
  }

  add(session: SessionId, stream: WelcomedStream): void {
    const streams = this.#of(session).concat(stream)
    this.#bySession.set(String(session), streams)
    if (streams.length > STREAMS_PER_SESSION_MAX)
      streams[0]!.refuse(
        new RefusalError('BUSY', `this session has ${STREAMS_PER_SESSION_MAX} newer streams on this node`),
      )
  }

  remove(session: SessionId, stream: WelcomedStream): void {
    const others = this.#of(session).filter((each) => each !== stream)
    if (others.length === 0) this.#bySession.delete(String(session))
    else this.#bySession.set(String(session), others)
  }

  onEvent(event: SessionEvent): void {
    for (const stream of this.#of(event.session))
      if (event.kind === 'noticed') stream.onNotice(event.notice)
      else stream.onSessionEnded(event.reason)
  }

  #of(session: SessionId): readonly WelcomedStream[] {
    return this.#bySession.get(String(session)) ?? []
  }
}
