/**
 * What became of the work of a call that has rejected.
 *
 * - `notDone`: it had no effect. It is safe to try again.
 * - `done`: it has succeeded. Do not repeat it.
 * - `unknown`: some or all of it may have taken effect. Check before you repeat it.
 */
export type Outcome = 'notDone' | 'done' | 'unknown'

export interface OutcomeReport {
  readonly outcome: Outcome
  /**
   * If your work threw this error, `outcome` is `unknown`, and this field has the outcome of the inner call
   * that failed.
   */
  readonly innerOutcome?: Outcome
  /** If the outcome is `done`, the value that the call would have resolved with, if known. */
  readonly result?: unknown
}

/** Marks an `OutcomeReport`. It is a registered symbol, so that all copies of the client share it. */
export const REPORTS_OUTCOME: unique symbol = Symbol.for('lockkeeper.reportsOutcome')

/**
 * The outcome of the call that rejected with `error`: `unknown` unless the error says otherwise. It accepts
 * anything that was thrown.
 */
export function outcomeOf(error: unknown): Outcome {
  return isReport(error) ? error.outcome : 'unknown'
}

/**
 * Returns the error with an outcome attached. This client's errors are copied first, because several calls
 * may share one. Other errors are changed in place, unless they are frozen or have an `outcome` of their own.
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
 * Sets the outcome of an error from the user's work to `unknown`. Its original outcome describes only one
 * step of that work, and moves to `innerOutcome`.
 */
export function thrownByWork<E>(error: E): E {
  if (!isReport(error)) return error
  const inner = error.innerOutcome ?? error.outcome
  define(error, 'innerOutcome', inner === 'notDone' && mayHaveTakenEffect(error) ? 'unknown' : inner)
  define(error, 'outcome', 'unknown')
  return error
}

/** True if `error`, or any error that it wraps, reports a step that has or may have taken effect. */
export function mayHaveTakenEffect(error: unknown): boolean {
  return causesOf(error).some((each) => isReport(each) && (each.innerOutcome ?? each.outcome) !== 'notDone')
}

/**
 * Returns the signal's reason as the error of an aborted wait. A reason that reports a possible effect is
 * replaced, because the wait itself had none.
 */
export function abortErrorOf({ reason }: AbortSignal): unknown {
  if (!mayHaveTakenEffect(reason)) return reason
  const error = new Error(`the wait was aborted, after another error (${reason})`)
  return withOutcome(Object.assign(error, { name: 'AbortError' }), 'notDone')
}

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

/** True for this client's own errors. False for any other error, even if it has been given an outcome. */
function isOurs(error: unknown): boolean {
  return isReport(error) && isReport(Object.getPrototypeOf(error))
}

function copyOf<E extends object>(error: E): E {
  const { message, stack } = error as Partial<Error>
  const copy = Object.setPrototypeOf(new Error(message), Object.getPrototypeOf(error))
  return Object.assign(copy, error, { stack })
}

/**
 * Defines a property. Only the outcomes are enumerable, so that loggers do not print a result, which may be
 * large, circular or secret.
 */
function define(error: object, key: string | symbol, value: unknown): void {
  const enumerable = key === 'outcome' || key === 'innerOutcome'
  Reflect.defineProperty(error, key, { value, enumerable, writable: true, configurable: true })
}
