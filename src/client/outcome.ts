/**
 * What became of the work of a call that has rejected.
 *
 * - `notDone`: it had no effect. It is safe to try again.
 * - `done`: it has succeeded. Do not repeat it.
 * - `unknown`: it may have taken effect, or a part of it. Check before you repeat it.
 */
export type Outcome = 'notDone' | 'done' | 'unknown'

export interface OutcomeReport {
  readonly outcome: Outcome
  /** If the error came out of your work, `outcome` is `unknown`, and this is the outcome of the call in the work that threw it. */
  readonly innerOutcome?: Outcome
  /** What the call that is `done` would have resolved with, if that is known. */
  readonly result?: unknown
}

/** Marks an `OutcomeReport`. It is registered because a program may load this module twice, as CommonJS and as an ES module. */
export const REPORTS_OUTCOME: unique symbol = Symbol.for('lockkeeper.reportsOutcome')

/** The outcome of the call that rejected with `error`: `unknown` unless the error says otherwise. It accepts anything that was thrown. */
export function outcomeOf(error: unknown): Outcome {
  return isReport(error) ? error.outcome : 'unknown'
}

/**
 * Returns the error to throw. One of ours is copied, because several calls may share it; class, code and message stay. An error of a
 * database or of the user keeps its identity, and is left alone if it is frozen or has an `outcome` of its own.
 */
export function withOutcome<E>(error: E, outcome: Outcome, result?: unknown): E {
  if (typeof error !== 'object' || error === null) return error
  if ('outcome' in error && !isReport(error)) return error
  const target = isOurs(error) ? copyOf(error) : error
  define(target, REPORTS_OUTCOME, true)
  define(target, 'outcome', outcome)
  if ('innerOutcome' in target) define(target, 'innerOutcome', undefined)
  if (outcome === 'done') define(target, 'result', result)
  return target
}

/**
 * Returns the same error, which the work of a wrapper has thrown. Its outcome was about one step of that work. The wrapper does not know
 * what the steps before it did, so it must not pass on `notDone`, nor `done`.
 */
export function thrownByWork<E>(error: E): E {
  if (!isReport(error)) return error
  const inner = error.innerOutcome ?? error.outcome
  define(error, 'innerOutcome', inner === 'notDone' && mayHaveTakenEffect(error) ? 'unknown' : inner)
  define(error, 'outcome', 'unknown')
  return error
}

/**
 * True if a guard or a wrapper reports that the step that threw `error` has taken effect, or cannot rule it out. Applications wrap errors
 * in their own, so the report may be in a `cause`, or in an `AggregateError`.
 */
export function mayHaveTakenEffect(error: unknown): boolean {
  return causesOf(error).some((each) => isReport(each) && (each.innerOutcome ?? each.outcome) !== 'notDone')
}

/** Returns what a wait rejects with: the reason of its signal, unless that reports the effect of another call. */
export function abortErrorOf({ reason }: AbortSignal): unknown {
  if (!mayHaveTakenEffect(reason)) return reason
  const error = new Error(`the wait was aborted, after another error (${reason})`)
  return withOutcome(Object.assign(error, { name: 'AbortError' }), 'notDone')
}

/** Returns the error, and all that it wraps. */
function causesOf(error: unknown): unknown[] {
  const found = new Set([error])
  for (const each of found) {
    const { cause, errors } = Object(each)
    for (const inner of [cause, ...(Array.isArray(errors) ? errors : [])]) found.add(inner)
  }
  return [...found]
}

function isReport(error: unknown): error is OutcomeReport {
  return typeof error === 'object' && error !== null && REPORTS_OUTCOME in error
}

/** False for an error of a database or of the user, even if it has been given an outcome. */
function isOurs(error: unknown): boolean {
  return isReport(error) && isReport(Object.getPrototypeOf(error))
}

function copyOf<E extends object>(error: E): E {
  const { message, stack } = error as Partial<Error>
  const copy = Object.setPrototypeOf(new Error(message), Object.getPrototypeOf(error))
  return Object.assign(copy, error, { stack })
}

/** Only the outcomes are enumerable. A logger must not print a result, which may be large, circular or secret. */
function define(error: object, key: string | symbol, value: unknown): void {
  const enumerable = key === 'outcome' || key === 'innerOutcome'
  Reflect.defineProperty(error, key, { value, enumerable, writable: true, configurable: true })
}
