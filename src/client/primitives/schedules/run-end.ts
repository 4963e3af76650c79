import { messageOf } from '../../../platform/error-message.js'
import { LockLostError } from '../../errors.js'
import type { Held } from '../../handles/held.js'
import { hasGivenUp, isClosed } from '../repeat.js'

/** The cluster stores at most this much of a message. */
const MESSAGE_LENGTH_MAX = 200

/**
 * How a run ended. After `notDone` the run is pending again, and after `interrupted` its outcome is unknown.
 */
export type RunEnd = 'notDone' | 'interrupted' | ReportedRun

interface ReportedRun {
  readonly failed: boolean
  readonly result: string
  readonly exitCode?: number
}

export const SUCCESS: ReportedRun = { failed: false, result: '' }

export function failureOf(error: unknown): ReportedRun {
  const message = textOf(error).slice(0, MESSAGE_LENGTH_MAX)
  // Replace broken characters, which the cluster would refuse.
  return { failed: true, result: message.toWellFormed().replaceAll('\ufffd', '?') }
}

function textOf(error: unknown): string {
  try {
    return String(messageOf(error))
  } catch {
    return ''
  }
}

export function endAfter(error: unknown, held: Held, signal: AbortSignal, mayRepeat: boolean): RunEnd {
  const hasStopped = hasGivenUp(error, signal) && (isClosed(signal) || hasLostSession(held))
  if (!hasStopped) return failureOf(error)
  return mayRepeat ? 'notDone' : 'interrupted'
}

/**
 * True if the run's lock was lost with its session. A forced release does not count, because that run should
 * not be repeated.
 */
function hasLostSession({ signal: { reason } }: Held): boolean {
  return reason instanceof LockLostError && reason.note === undefined
}
