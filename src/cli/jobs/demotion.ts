/**
 * Decides whether `--on-lost` still has to run (is "owed"), and which process runs it. This module has no
 * clock and touches no process.
 *
 * The wrapper (the lock's holder) normally runs the hooks, and keeps sending this state to its supervisor
 * process. If the wrapper dies or freezes, the supervisor takes over, and reports back in case the wrapper
 * resumes.
 */
import type { LineProcesses, ShellLine } from './hooks.js'

/** After the lock's deadline, the wrapper has this long to start `--on-lost` before the supervisor does. */
const LATE_MS = 200
/**
 * The supervisor waits at least this long for a silent wrapper, unless the lock is about to pass to another
 * client.
 */
export const SILENT_MS = 5_000

/** All times are on the host's monotonic clock (`hostMs`). */
export interface DemotionState {
  /** A sequence number. The supervisor takes over at most once for each value. */
  number: number
  /** A hash of the lock's names and the election value. */
  key: string
  /** The `--on-lost` hook, while it still has to run. */
  hook?: ShellLine
  /** True if `--on-lost` has not started since the grant, so it must start by the lock's deadline. */
  isUrgent?: boolean
  /** The wrapper counts as frozen at this time, unless it sends another message. */
  dueAtMs: number
  /** The hook that the wrapper runs, or is about to start. */
  running?: LineProcesses & { readonly flag: ShellLine['flag']; readonly untilMs: number }
  /**
   * True if the wrapper froze just before starting `--on-elected`, so that hook may have run after the
   * supervisor's `--on-lost`.
   */
  isPromotionLate?: boolean
  takeover?: DemotionTakeover | undefined
}

export interface DemotionTakeover {
  readonly number: number
  /** Whether the supervisor's `--on-lost` succeeded. Undefined while it runs. */
  readonly isOk?: boolean
}

export type DemotionEvent =
  | { readonly type: 'owed'; readonly hook: ShellLine; readonly isUrgent: boolean }
  | { readonly type: 'alive'; readonly lostAtMs: number; readonly overdueAtMs: number }
  /** The wrapper is about to start a hook, or has started it as `pid`. */
  | ({ readonly type: 'hookStarting' | 'hookStarted'; readonly hook: ShellLine } & LineProcesses)
  /** `caughtUp`: the wrapper has finished waiting for the supervisor's `--on-lost`. */
  | { readonly type: 'hookEnded' | 'cancelled' | 'caughtUp' | 'supervisorEnded' }
  | { readonly type: 'reported'; readonly takeover: DemotionTakeover }
  /**
   * `received` carries the wrapper's state, or undefined if `--on-lost` need not run. This event, `tick` and
   * `abandoned` occur only in the supervisor.
   */
  | { readonly type: 'received'; readonly state: DemotionState | undefined }
  | { readonly type: 'tick' | 'abandoned' }

export function initialDemotionState(key = ''): DemotionState {
  return { number: 1, key, dueAtMs: Infinity }
}

/** Returns the supervisor's current takeover, if any. The wrapper starts no hook during a takeover. */
export function takeoverOf({ number, takeover }: DemotionState): DemotionTakeover | undefined {
  return takeover?.number === number ? takeover : undefined
}

/** Returns true if the supervisor would take over from a wrapper that died now. */
export function isGuarded(state: DemotionState): boolean {
  return state.hook !== undefined && takeoverOf(state) === undefined
}

export function advanceDemotion(before: DemotionState, event: DemotionEvent, nowMs: number): DemotionState {
  const state = { ...before }
  switch (event.type) {
    case 'owed':
      return { ...state, hook: event.hook, isUrgent: event.isUrgent }
    case 'alive': {
      const [lateAtMs, silentAtMs] = [event.lostAtMs + LATE_MS, nowMs + SILENT_MS]
      const overdueAtMs = Math.max(silentAtMs, event.overdueAtMs + SILENT_MS)
      state.dueAtMs = state.isUrgent ? Math.min(lateAtMs, overdueAtMs) : Math.max(lateAtMs, silentAtMs)
      break
    }
    case 'hookStarting':
    case 'hookStarted': {
      const { type, hook, mark, pid } = event
      state.running = { flag: hook.flag, mark, pid, untilMs: nowMs + hook.timeoutMs }
      state.isPromotionLate = type === 'hookStarted' && hook.flag === '--on-elected' && nowMs >= state.dueAtMs
      if (type === 'hookStarted' && hook.flag === '--on-lost') state.isUrgent = false
      break
    }
    case 'hookEnded':
      delete state.running
      break
    case 'cancelled':
      delete state.hook
      break
    case 'caughtUp':
      return { ...state, number: state.number + 1, isUrgent: false }
    case 'supervisorEnded':
      if (state.takeover?.isOk === undefined) delete state.takeover
      break
    case 'reported':
      if (event.takeover.number === state.number) state.takeover = event.takeover
      break
    case 'received':
      return { ...(event.state ?? initialDemotionState()), takeover: state.takeover }
    case 'tick':
    case 'abandoned':
      if (isGuarded(state) && (event.type === 'abandoned' || nowMs >= state.dueAtMs))
        state.takeover = { number: state.number }
  }
  return state
}
