import { Packr } from 'msgpackr/pack'
import { shapeProblem } from '../../protocol/schema/msgpack-shape.js'
import { FrameError } from './frame-error.js'

const packr = new Packr({ useRecords: false, int64AsType: 'number' })

export function pack(tuple: readonly unknown[]): Buffer {
  return packr.pack(tuple)
}

/** Throws a `FrameError`, before decoding anything, unless the bytes are exactly one msgpack array. */
export function unpack(frame: Uint8Array): readonly unknown[] {
  const problem = shapeProblem(frame)
  if (problem !== undefined) throw new FrameError(problem)
  const tuple: unknown = packr.unpack(frame)
  if (Array.isArray(tuple)) return tuple
  throw new FrameError('an array was expected')
}

/** Reads a tuple that a generated writer has made. Throws a `FrameError` if it is malformed. */
export function decode<T>(what: string, tuple: unknown, read: (tuple: unknown) => T | undefined): T {
  const value = read(tuple)
  if (value !== undefined) return value
  const kind = Array.isArray(tuple) && typeof tuple[0] === 'number' ? ` ${tuple[0]}` : ''
  throw new FrameError(`malformed or unknown ${what}${kind}`)
}
