/**
 * Decides whether a host is owed `--on-lost`, and which process runs that hook. It has no clock and touches no process.
 *
 * The wrapper runs all hooks, and keeps sending this state to its supervisor. If the wrapper dies or falls silent, the supervisor continues
 * from the last state, and the wrapper continues from the supervisor's report. docs/internals/architecture.md has a diagram.
 */
import type { LineProcesses, ShellLine } from './hooks.js'

/** After the deadline of the lock, the wrapper has this long to begin the demotion itself. */
const LATE_MS = 200
/** When no successor is about to begin, the wrapper counts as frozen only after this time. */
export const SILENT_MS = 5_000

/** The times are those of `hostMs`. */
export interface DemotionState {
  /** The supervisor takes over at most once for each number. */
  number: number
  /** The key identifies the name and the value. */
  key: string
  /** The host is owed a run of this hook. */
  hook?: ShellLine
  /** No demotion has started since the term began, so the deadline of the lock is urgent. */
  isUrgent?: boolean
  /** Without another message, the wrapper counts as frozen at this time. */
  dueAtMs: number
  /** The hook that the wrapper runs, or is about to start. */
  running?: LineProcesses & { readonly flag: ShellLine['flag']; readonly untilMs: number }
  /** `--on-elected` may have started after the supervisor's run, because the wrapper froze just before. */
  isPromotionLate?: boolean
  takeover?: DemotionTakeover | undefined
}

export interface DemotionTakeover {
  readonly number: number
  /** This is set when the supervisor's hook has ended. */
  readonly isOk?: boolean
}

export type DemotionEvent =
  | { readonly type: 'owed'; readonly hook: ShellLine; readonly isUrgent: boolean }
  | { readonly type: 'alive'; readonly lostAtMs: number; readonly overdueAtMs: number }
  /** The wrapper is about to start a hook, or has started it as `pid`. */
  | ({ readonly type: 'hookStarting' | 'hookStarted'; readonly hook: ShellLine } & LineProcesses)
  /** `caughtUp` means that the wrapper has waited for the result of a takeover. */
  | { readonly type: 'hookEnded' | 'cancelled' | 'caughtUp' | 'supervisorEnded' }
  | { readonly type: 'reported'; readonly takeover: DemotionTakeover }
  /** The supervisor gets the wrapper's state, or none if nothing is owed. Only the supervisor has this event and the next two. */
  | { readonly type: 'received'; readonly state: DemotionState | undefined }
  | { readonly type: 'tick' | 'abandoned' }

export function initialDemotionState(key = ''): DemotionState {
  return { number: 1, key, dueAtMs: Infinity }
}

/** While there is a takeover, the wrapper starts no hook. */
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
