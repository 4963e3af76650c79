/** The text that the cluster stores for work that is done once: its result as JSON, or a marker in place of one. */
import { shareClass } from '../../copies.js'
import { LockkeeperError, quote, RefusedError } from '../../errors.js'
import type { Outcome } from '../../work/outcome.js'
import type { Jsonified } from './jsonified.js'

/** Markers are not JSON, so that no client mistakes one for a result. The cluster stores `done` itself if a result exceeds its quota. */
export const MARKERS = { done: '(done)', unknown: '(unknown)' } as const

const RESULT_BYTES_MAX = 16 * 1024

/** An earlier call has run the work for this key, and there is no result to return. `outcome` is `done` or `unknown`. */
export class NoResultError extends LockkeeperError {
  override readonly name = 'NoResultError'
  override readonly outcome: Outcome

  constructor(key: string, outcome: keyof typeof MARKERS) {
    const what =
      outcome === 'done'
        ? 'is done, but its result could not be stored; do not repeat it'
        : 'was started, but its outcome is unknown; check whether it took effect before you use a new key'
    super('NO_RESULT', `the work for ${quote([key])} ${what}`)
    this.outcome = outcome
  }
}
shareClass(NoResultError, 'NoResultError')

/** The cluster takes U+FFFD for broken text; JSON has another way to write it. `undefined` is not JSON, and becomes ''. */
export function toJson(value: unknown): string {
  return JSON.stringify(value)?.replaceAll('\ufffd', '\\ufffd') ?? ''
}

/** @throws what `JSON.stringify` throws; RefusedError `LIMIT` if the result is too large */
export function encodeResult(result: unknown): string {
  const data = toJson(result)
  const bytes = Buffer.byteLength(data)
  if (bytes <= RESULT_BYTES_MAX) return data
  throw new RefusedError(
    'LIMIT',
    `the work is done, but its result has ${bytes} bytes and only ${RESULT_BYTES_MAX} can be stored; return less, such as an id`,
  )
}

/** @throws NoResultError for a marker, and for text that a client in another language has stored and that is not JSON */
export function decodeResult<T>(key: string, data: string): Jsonified<T> {
  try {
    return (data === '' ? undefined : JSON.parse(data)) as Jsonified<T>
  } catch {
    throw new NoResultError(key, data === MARKERS.unknown ? 'unknown' : 'done')
  }
}
