import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import type { Server } from '@grpc/grpc-js'
import { READ_BYTES_MAX } from './limits.js'

/**
 * Reads and sets private fields of @grpc/grpc-js and of Node.js. Other files of the port rely on their undocumented behaviour too.
 * The tests in `test/platform/port` fail if a later version changes them.
 */

export type StartCall = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void

/**
 * Passes new HTTP/2 sessions to `onSession`, and their streams to nobody: gRPC would start all calls that one read of a
 * socket brings in the same turn of the event loop. Returns the function with which gRPC starts a call.
 */
export function interceptSessions(
  server: Server,
  onSession: (session: ServerHttp2Session) => void,
): StartCall {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> }
  const [http2Server, ...others] = http2Servers?.keys() ?? []
  const [start, ...more] = http2Server?.listeners('stream') ?? []
  if (http2Server === undefined || start === undefined || others.length > 0 || more.length > 0)
    throw new Error('this version of @grpc/grpc-js has other internals: its HTTP/2 server was not found')
  http2Server.removeAllListeners('stream')
  http2Server.prependListener('session', onSession)
  return start as StartCall
}

const END_EVENTS: readonly unknown[] = ['end', 'error', 'close']

/**
 * Keeps back the events that end a socket if `isDelayed` says so, until the returned function is called. HTTP/2 reacts to them
 * without calling a method of its session.
 */
export function delayEnd(socket: Duplex, isDelayed: () => boolean): () => void {
  const emit = socket.emit.bind(socket)
  const delayed: (() => void)[] = []
  socket.emit = (event: string | symbol, ...values: unknown[]) => {
    if (!END_EVENTS.includes(event) || !isDelayed()) return emit(event, ...values)
    delayed.push(() => emit(event, ...values))
    return true
  }
  return () => {
    for (const emitNow of delayed.splice(0)) emitNow()
  }
}

/**
 * Passes each piece of data to `receive` when it arrives. The stream stays empty, and only emits 'end'. There is no event for
 * data of a stream that is not being read. If `receive` returns false, the flow-control window is not opened again until the returned
 * function is called.
 */
export function divertData(stream: ServerHttp2Stream, receive: (piece: Buffer) => boolean): () => void {
  const { push } = stream
  stream.push = (piece: Buffer | null) => (piece === null ? push.call(stream, null) : receive(piece))
  // gRPC resumes each stream when it ends, which costs time, and hundreds may end together.
  stream.resume = () => stream
  // These were read together with the headers. Without a length, newer versions of Node.js return only the first piece.
  const early: Buffer | null = stream.read(stream.readableLength)
  if (early !== null) receive(early)
  // Emits 'end', if that has arrived too.
  stream.read(0)
  return () => {
    if (!stream.destroyed) stream._read(0)
  }
}

/**
 * Makes a socket stop at the first piece that it can't emit. Otherwise it reads 16 KiB ahead, which may be as many objects of
 * one byte each. The option `highWaterMark` would also apply to writing.
 */
export function stopReadingAhead(socket: Socket): void {
  ;(socket as unknown as { _readableState: { highWaterMark: number } })._readableState.highWaterMark = 1
}

/** All sockets share it: what is read is copied at once. */
const readBuffer = new Uint8Array(READ_BYTES_MAX)

/**
 * Makes each read of this socket take at most `READ_BYTES_MAX`, instead of 64 KiB. The rest stays in the kernel. Node.js
 * offers this as the option `onread`, but not for the sockets that a server accepts.
 */
export function limitReads(socket: Socket): void {
  const handle = handleOf(socket)
  if (handle === undefined) return
  const { onread } = handle
  let { bytesRead } = handle
  handle.useUserBuffer(readBuffer)
  handle.onread = () => {
    const before = bytesRead
    bytesRead = handle.bytesRead
    onread.call(handle, readBuffer.buffer.slice(0, bytesRead - before))
  }
}

/** Calls `listener` when the kernel has returned data, the end or an error. The events of the socket may come much later. */
export function beforeEachRead(socket: Socket, listener: () => void): void {
  const handle = handleOf(socket)
  if (handle === undefined) return
  const { onread } = handle
  handle.onread = (data) => {
    listener()
    onread.call(handle, data)
  }
}

/**
 * When a read finds that the other side has closed or reset the connection, the socket learns of it only in the step that is passed to
 * `schedule`. Until then it behaves as if that news were still in the kernel.
 */
export function scheduleEnd(socket: Socket, schedule: (step: () => void) => void): void {
  const { push, destroy } = socket
  const pushEnd = (): void => {
    push.call(socket, null)
    // Emits 'end', even if the socket is paused.
    socket.read(0)
  }
  let hasEnded = false
  socket.push = (data: Buffer | null) => {
    if (data !== null) return push.call(socket, data)
    // Each time the socket is resumed, it reads the end again.
    if (!hasEnded) schedule(pushEnd)
    hasEnded = true
    return false
  }
  socket.destroy = (error?: NodeJS.ErrnoException) => {
    if (error?.syscall !== 'read') return destroy.call(socket, error)
    schedule(() => destroy.call(socket, error))
    return socket
  }
}

/**
 * Makes HTTP/2 read this socket as a stream, one read at a time, and `setReading` can stop it after each. Otherwise
 * HTTP/2 takes the handle of the socket and reads up to 2 MiB in one turn of the event loop. To be called before
 * HTTP/2 gets the socket.
 */
export function readInPieces(socket: Socket): void {
  const handle = handleOf(socket)
  if (handle !== undefined) Object.defineProperty(handle, 'isStreamBase', { value: false })
}

/** The socket of a session that reads in pieces does not know the address of its client, by which gRPC names a call. */
export function setPeerAddress(session: ServerHttp2Session, socket: Socket): void {
  const { remoteAddress: address, remotePort: port, remoteFamily: family } = socket
  Object.assign(session.socket, { _peername: { address, port, family } })
}

/** The stream that TLS decrypts. */
export function streamUnder(socket: TLSSocket): Duplex {
  const { _handle: handle } = socket as unknown as { _handle: { _parentWrap: { stream: Duplex } } }
  return handle._parentWrap.stream
}

/** Starts or stops reading a socket at once. If its reader has stopped reading, it stays so. */
export function setReading(socket: Socket, isReading: boolean): void {
  const handle = handleOf(socket)
  if (handle?.reading !== true) return
  if (isReading) handle.readStart()
  else handle.readStop()
}

/**
 * Makes any close of the socket a reset if `isWanted` says so then. Otherwise the kernel keeps what is unsent for minutes, and
 * no limit counts it.
 */
export function resetOnClose(socket: Socket, isWanted: () => boolean): void {
  const { _final: shutDown, _destroy: destroy } = socket
  let isShuttingDown = false
  let resetLater: (() => void) | undefined
  socket._final = (onDone) => {
    isShuttingDown = true
    shutDown.call(socket, (error) => {
      isShuttingDown = false
      onDone(error)
      resetLater?.()
    })
  }
  socket._destroy = (error, onClosed) => {
    const close = (): void => destroy.call(socket, error, onClosed)
    if (!isWanted()) return close()
    Object.assign(socket, { resetAndClosing: true })
    if (!isShuttingDown) return close()
    // A reset would fail now, and Node.js would never close the descriptor. All is written, so the shutdown takes one turn.
    setReading(socket, false)
    resetLater = close
  }
}

/** Undefined if the socket is closed. */
function handleOf(socket: Socket): SocketHandle | undefined {
  return (socket as unknown as { _handle?: SocketHandle | null })._handle ?? undefined
}

interface SocketHandle {
  /** Whether the stream of the socket wants data. */
  readonly reading: boolean
  readonly bytesRead: number
  /** Called after each read, also at the end of the data and after an error. */
  onread: (data: ArrayBuffer) => void
  useUserBuffer(buffer: Uint8Array): void
  readStart(): void
  readStop(): void
}
