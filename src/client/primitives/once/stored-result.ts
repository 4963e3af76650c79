/**
 * The text that the cluster stores for work that is done once: its result as JSON, or a marker in place of
 * one.
 */
import { MARKERS } from '../../../protocol/schema/work-keys.js'
import { shareClass } from '../../copies.js'
import { LockkeeperError, quote, RefusedError } from '../../errors.js'
import { type Outcome, withOutcome } from '../../outcome.js'
import type { Jsonified } from './jsonified.js'

export { MARKERS }

export const RESULT_BYTES_MAX = 16 * 1024

const WAYS_ON =
  'Check whether it took effect, and then run "lockkeeper settle". To avoid this, throw a NotDoneError from work that has failed without an effect, or give strict: false to work that may repeat'

/** An earlier call has run the work for this key, but left no result. `outcome` is `done` or `unknown`. */
export class NoResultError extends LockkeeperError {
  override readonly name = 'NoResultError'
  override readonly outcome: Outcome

  constructor(key: string, outcome: keyof typeof MARKERS, problem?: string) {
    const what =
      outcome === 'done'
        ? `is done, but its result ${problem ?? 'could not be stored'}; do not repeat it`
        : `was started, but its outcome is unknown. ${problem ?? WAYS_ON}`
    super('NO_RESULT', `the work for ${quote([key])} ${what}`)
    this.outcome = outcome
  }
}
shareClass(NoResultError, 'NoResultError')

/** Escapes U+FFFD, which the cluster refuses as broken text. `undefined` becomes ''. */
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

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/**
 * @throws NoResultError for a marker, for invalid JSON, and for an integer that a number would round. In the
 * last case, the error's `result` has such integers as strings.
 */
export function decodeResult<T>(key: string, data: string): Jsonified<T> {
  const exact = data.replace(STRING_OR_NUMBER, (text) => (isRounded(text) ? `"${text}"` : text))
  let result: Jsonified<T>
  try {
    result = data === '' ? undefined : JSON.parse(exact)
  } catch {
    throw new NoResultError(key, data === MARKERS.unknown ? 'unknown' : 'done')
  }
  if (exact === data) return result
  const problem = 'has an integer that is too large for a number (error.result has it as a string)'
  throw withOutcome(new NoResultError(key, 'done', problem), 'done', result)
}

/**
 * True for an integer that would lose digits as a JavaScript number. It is never true for output of
 * `JSON.stringify`.
 */
function isRounded(literal: string): boolean {
  return /^-?\d{16,}$/.test(literal) && String(Number(literal)) !== literal
}
