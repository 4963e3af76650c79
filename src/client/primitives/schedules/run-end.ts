import { messageOf } from '../../../platform/error-message.js'
import { LockLostError } from '../../errors.js'
import type { Held } from '../../handles/held.js'
import { hasGivenUp, isClosed } from '../repeat.js'

/** The cluster keeps no more of a message. */
const MESSAGE_LENGTH_MAX = 200

/** What a host says about its run. After `notDone` the run is pending again, and after `interrupted` its outcome is unknown. */
export type RunEnd = 'notDone' | 'interrupted' | ReportedRun

interface ReportedRun {
  readonly failed: boolean
  readonly result: string
  readonly exitCode?: number
}

export const SUCCESS: ReportedRun = { failed: false, result: '' }

export function failureOf(error: unknown): ReportedRun {
  const message = textOf(error).slice(0, MESSAGE_LENGTH_MAX)
  // The cluster refuses broken text.
  return { failed: true, result: message.toWellFormed().replaceAll('\ufffd', '?') }
}

/** Work may throw a value that cannot be turned into a string. */
function textOf(error: unknown): string {
  try {
    return String(messageOf(error))
  } catch {
    return ''
  }
}

/** How a run has ended whose work has thrown `error`. `signal` is the one that the work was given. */
export function endAfter(error: unknown, held: Held, signal: AbortSignal, mayRepeat: boolean): RunEnd {
  const hasStopped = hasGivenUp(error, signal) && (isClosed(signal) || hasLostSession(held))
  if (!hasStopped) return failureOf(error)
  return mayRepeat ? 'notDone' : 'interrupted'
}

/** False if the lock was taken by force: whoever did that does not want the run repeated. */
function hasLostSession({ signal: { reason } }: Held): boolean {
  return reason instanceof LockLostError && reason.note === undefined
}
