import { LinearHashMap } from '../collections/linear-hash-map.js'
import type { SessionId } from '../machine/commands/command.js'
import { RefusalError } from '../protocol/refusal.js'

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
  readonly #bySession: LinearHashMap<Set<RefusableStream>>

  /** `hashSeed`: see `LinearHashMap`. */
  constructor(hashSeed: number) {
    this.#bySession = new LinearHashMap(hashSeed)
  }

  /** Returns how to remove it. */
  add(session: SessionId, stream: RefusableStream): () => void {
    const key = String(session)
    const streams = this.#bySession.get(key) ?? new Set()
    this.#bySession.set(key, streams.add(stream))
    const [oldest] = streams
    if (streams.size > STREAMS_PER_SESSION_MAX)
      oldest!.refuse(
        new RefusalError('BUSY', `this session has ${STREAMS_PER_SESSION_MAX} newer streams on this node`),
      )
    return () => {
      streams.delete(stream)
      if (streams.size === 0) this.#bySession.delete(key)
    }
  }
}
