import type { SessionId } from '../machine/commands/command.js'
import { RefusalError } from './refusal.js'

/**
 * On one node. A client needs one stream, and another while it replaces a connection. Every notice goes to all streams of
 * its session, and the outcome of a claim to all that have repeated its request.
 */
const STREAMS_PER_SESSION_MAX = 2

interface RefusableStream {
  refuse(refusal: RefusalError): void
}

/** The streams of each session. If there are too many, the oldest one is ended. */
export class SessionStreams {
  readonly #bySession = new Map<SessionId, Set<RefusableStream>>()

  /** Returns how to remove it. */
  add(session: SessionId, stream: RefusableStream): () => void {
    const streams = this.#bySession.get(session) ?? new Set()
    this.#bySession.set(session, streams.add(stream))
    const [oldest] = streams
    if (streams.size > STREAMS_PER_SESSION_MAX)
      oldest!.refuse(
        new RefusalError('BUSY', `this session has ${STREAMS_PER_SESSION_MAX} newer streams on this node`),
      )
    return () => {
      streams.delete(stream)
      if (streams.size === 0) this.#bySession.delete(session)
    }
  }
}
