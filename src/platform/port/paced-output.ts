import type { Socket } from 'node:net'
import type { WorkQueue } from '../work-queue.js'

/** Two records of TLS. */
export const SLICE_BYTES = 32 * 1024
/** A failed write closes its connection right after the step, where the queue does not measure it. */
const STEPS_PER_FAILURE = 8

type OnWritten = (error?: Error | null) => void

/**
 * Makes a TLS socket encrypt a large write in slices: one in each step of `work`, when the previous slice is written. HTTP/2 may write
 * megabytes at once. TLS would encrypt them in one turn, and keep a buffer of that size until the connection closes.
 * Only buffers may be written to the socket, no strings.
 */
export function writeInSlices(socket: Socket, work: WorkQueue, owner: unknown): void {
  const write = socket._write.bind(socket)
  const writeAll = socket._writev!.bind(socket)
  const writeNext = (slices: Iterator<Buffer, void>, onWritten: OnWritten): void => {
    const slice = slices.next()
    if (slice.done) return onWritten()
    work.add(owner, () => {
      write(slice.value, 'buffer' as BufferEncoding, (error) =>
        error ? onWritten(error) : writeNext(slices, onWritten),
      )
      return false
    })
  }
  socket._write = (chunk: Buffer, encoding, onWritten) => {
    if (chunk.length <= SLICE_BYTES) write(chunk, encoding, onWritten)
    else writeNext(slicesOf([chunk]), onWritten)
  }
  socket._writev = (entries, onWritten) => {
    const chunks: Buffer[] = entries.map(({ chunk }) => chunk)
    if (chunks.reduce((bytes, { length }) => bytes + length, 0) <= SLICE_BYTES) writeAll(entries, onWritten)
    else writeNext(slicesOf(chunks), onWritten)
  }
}

/**
 * Delays the completion of an asynchronous write to a step of `work`, which counts as `stepsOf()` more steps. If that is 0, the write completes
 * at once. HTTP/2 then sends the statuses that have waited for the write, and closes their streams. A client can make the writes to all its
 * connections complete together, or fail together. So a failure is always delayed.
 */
export function completeWritesInSteps(
  socket: Socket,
  work: WorkQueue,
  owner: unknown,
  stepsOf: () => number,
): void {
  const run = (write: (onWritten: OnWritten) => void, onWritten: OnWritten): void => {
    let hasWaited = false
    write((error) => {
      if (!error && (!hasWaited || stepsOf() === 0)) return onWritten()
      work.add(owner, () => {
        work.spend(error ? STEPS_PER_FAILURE : stepsOf())
        onWritten(error)
        return false
      })
    })
    hasWaited = true
  }
  const write = socket._write.bind(socket)
  const writeAll = socket._writev!.bind(socket)
  socket._write = (chunk, encoding, onWritten) => run((done) => write(chunk, encoding, done), onWritten)
  socket._writev = (entries, onWritten) => run((done) => writeAll(entries, done), onWritten)
}

function* slicesOf(chunks: readonly Buffer[]): Generator<Buffer, void> {
  let parts: Buffer[] = []
  let room = SLICE_BYTES
  for (let rest of chunks)
    while (rest.length > 0) {
      const part = rest.subarray(0, room)
      parts.push(part)
      rest = rest.subarray(part.length)
      room -= part.length
      if (room > 0) continue
      yield Buffer.concat(parts)
      parts = []
      room = SLICE_BYTES
    }
  if (parts.length > 0) yield Buffer.concat(parts)
}
