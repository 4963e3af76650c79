import type { ServerHttp2Session } from 'node:http2'
import type { PacedInput } from './paced-input.js'

/**
 * Replaces `close` of an HTTP/2 session: it sends `GOAWAY` at once, but closes the session only after its last stream, and
 * discards what arrives afterwards. If a closed session gets a new stream, Node.js 20 refuses that in the middle of the read,
 * and then uses its freed memory: three frames can abort the process.
 */
export function closeAfterLastStream(session: ServerHttp2Session, input: PacedInput): void {
  const close = session.close.bind(session)
  let openStreams = 0
  let lastStreamId = 0
  /** The last stream that the `GOAWAY` includes. Its headers may only have begun to arrive. */
  let includedId: number | undefined
  const closeIfDone = (): void => {
    if (includedId === undefined || includedId > lastStreamId || openStreams > 0) return
    input.discard()
    close()
  }
  const onStreamClosed = (): void => {
    openStreams--
    closeIfDone()
  }
  session.on('stream', (stream) => {
    openStreams++
    lastStreamId = stream.id ?? lastStreamId
    stream.on('close', onStreamClosed)
  })
  session.close = (onClosed) => {
    if (session.destroyed) return
    if (onClosed !== undefined) session.once('close', onClosed)
    if (includedId === undefined) session.goaway()
    includedId ??= session.state.lastProcStreamID ?? 0
    closeIfDone()
  }
}
