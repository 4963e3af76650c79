import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { printInBackground } from '../../printing/background.js'
import {
  advanceDemotion,
  type DemotionEvent,
  type DemotionState,
  initialDemotionState,
  SILENT_MS,
  takeoverOf,
} from '../demotion.js'
import { runHook, type ShellLine } from '../hooks.js'
import { newMark } from '../job-processes.js'
import { pendingInput } from '../pending-input.js'
import type { SupervisorReport } from '../protocol.js'
import type { JobLimit } from './job-limit.js'
import type { JobLocks } from './job-locks.js'
import type { SupervisorProcess } from './supervisor-process.js'
import type { Supervisors } from './supervisors.js'

const UPDATE_MS = 1_000
/** The longest that an unresponsive supervisor can delay a hook. */
const REPLY_MS = 1_000
const POLL_MS = 20

/** Drives demotion.ts in the wrapper, and runs the hooks. Calls of its methods must not overlap. */
export class Demoter {
  /**
   * Called on learning that the supervisor took over while this wrapper was frozen. `run` then returns the
   * supervisor's result.
   */
  onTakenOver: ((held: JobLocks | undefined) => void) | undefined
  #state: DemotionState
  #supervisor: SupervisorProcess | undefined
  #deadlines: { readonly held?: JobLocks; readonly limit?: JobLimit } = {}
  /** A liveness check for each `--on-elected` hook that survived being killed. */
  #strayPromotions: (() => boolean)[] = []
  #timer: Timer | undefined

  /** Without `flags.onLost`, there is never an `--on-lost` hook to run. */
  constructor(
    readonly supervisors: Supervisors,
    readonly flags: { readonly onLost?: string; readonly hookTimeout: number },
    key: string,
  ) {
    this.#state = initialDemotionState(key)
  }

  get isOwed(): boolean {
    return this.#state.hook !== undefined
  }

  /** Starts the supervisor if there is an `--on-lost` hook. */
  prepare(): void {
    if (this.flags.onLost === undefined) return
    this.#supervisor = this.supervisors.prepare()
    this.#supervisor.listeners.add(this)
  }

  /**
   * Records that `--on-lost` must run with `env` unless `cancel` is called. This replaces any earlier record.
   */
  async owe(env: NodeJS.ProcessEnv, deadlines?: { held: JobLocks; limit: JobLimit }): Promise<void> {
    const { onLost: line, hookTimeout: timeoutMs } = this.flags
    if (line === undefined) return
    if (this.#supervisor === undefined) this.prepare()
    if (this.isOwed) await this.#catchUp()
    this.#deadlines = deadlines ?? {}
    const hook = withReason({ flag: '--on-lost', line, env, timeoutMs }, 'lost')
    void this.#tell({ type: 'owed', hook, isUrgent: deadlines !== undefined })
  }

  /**
   * Runs `--on-elected` if `mayStart` returns true just before the start. Resolves with true if the hook
   * succeeds.
   */
  promote(
    line: string,
    env: NodeJS.ProcessEnv,
    mayStart: () => boolean,
    signal: AbortSignal,
  ): Promise<boolean> {
    return this.#runHook(
      { flag: '--on-elected', line, env, timeoutMs: this.flags.hookTimeout },
      mayStart,
      signal,
    )
  }

  /**
   * Runs `--on-lost`, unless the supervisor has just run it. Resolves with true if it succeeded and need not
   * run again.
   */
  async run(reason: string): Promise<boolean> {
    const { hook, isPromotionLate } = this.#state
    if (hook === undefined) return true
    if (isPromotionLate) await this.#catchUp()
    this.#strayPromotions = this.#strayPromotions.filter((isRunning) => isRunning())
    const isOk = (await this.#runHook(withReason(hook, reason))) || (await this.#catchUp())
    if (isOk && this.#strayPromotions.length > 0) {
      printInBackground('--on-lost counts as failed, because the surviving --on-elected may undo it')
      return false
    }
    if (isOk) await this.cancel()
    return isOk
  }

  async cancel(): Promise<void> {
    if (!this.isOwed) return
    this.#handle({ type: 'cancelled' })
    await this.#catchUp()
  }

  onReport({ demotion: takeover }: SupervisorReport): void {
    const before = takeoverOf(this.#state)
    if (takeover !== undefined) this.#handle({ type: 'reported', takeover })
    if (!before && takeoverOf(this.#state)) this.onTakenOver?.(this.#deadlines.held)
  }

  onEnded(): void {
    const { hasStarted, failure } = this.#supervisor!
    if (hasStarted) this.prepare()
    else
      printInBackground(
        `warning: the supervisor cannot run (${failure}), so --on-lost will not run if this process is killed or frozen`,
      )
    void this.#tell({ type: 'supervisorEnded' })
  }

  /**
   * Waits for the supervisor's reply before starting the hook, so that the two processes don't run hooks
   * concurrently.
   */
  async #runHook(hook: ShellLine, mayStart = () => true, signal?: AbortSignal): Promise<boolean> {
    const mark = newMark()
    await this.#tell({ type: 'hookStarting', hook, mark })
    const isOk = await runHook(hook, {
      mark,
      signal,
      mayStart: () => !takeoverOf(this.#state) && mayStart(),
      onSpawn: ({ pid }) => void this.#tell({ type: 'hookStarted', hook, mark, pid }),
      onSurvivors: (areRunning) => hook.flag === '--on-elected' && this.#strayPromotions.push(areRunning),
    })
    void this.#tell({ type: 'hookEnded' })
    return isOk
  }

  /**
   * Waits until the supervisor is up to date and runs no hook. Resolves with true if it has run `--on-lost`
   * successfully.
   */
  async #catchUp(): Promise<boolean> {
    await this.#tell()
    if (!takeoverOf(this.#state)) return false
    // Allow two timeouts: the supervisor first waits for our hook, and then runs its own.
    const untilMs = systemClock.nowMs() + 2 * this.flags.hookTimeout + SILENT_MS
    const isRunning = (): boolean => !!takeoverOf(this.#state) && this.#state.takeover?.isOk === undefined
    if (isRunning()) printInBackground('waiting for the --on-lost that the supervisor runs')
    while (isRunning() && systemClock.nowMs() < untilMs) await setTimeout(POLL_MS)
    const isOk = takeoverOf(this.#state)?.isOk
    if (isOk === undefined)
      printInBackground('the supervisor has not said how --on-lost has ended, so that counts as failed')
    this.#handle({ type: 'caughtUp' })
    // After a success, the caller sends the next state.
    if (!isOk) void this.#tell()
    return isOk === true
  }

  /**
   * Applies `event` and sends the state to the supervisor, and again regularly until `--on-lost` is done or
   * cancelled. Resolves on the reply, or after `REPLY_MS`.
   */
  async #tell(event?: DemotionEvent): Promise<void> {
    if (event !== undefined) this.#handle(event)
    this.#timer?.cancel()
    if (this.isOwed) {
      const [{ held, limit }, nowMs] = [this.#deadlines, hostMs(systemClock)]
      const lostAtMs = nowMs + (held?.remainingMs ?? 0)
      this.#handle({ type: 'alive', lostAtMs, overdueAtMs: limit?.atMs ?? Infinity })
      this.#timer = systemClock.after(
        Math.min(UPDATE_MS, (this.#state.dueAtMs - nowMs) / 4),
        () => void this.#tell(),
      )
    }
    const replied = this.#supervisor?.send({ type: 'demotion', owed: this.isOwed ? this.#state : undefined })
    await Promise.race([replied, setTimeout(REPLY_MS).then(pendingInput)])
  }

  #handle(event: DemotionEvent): void {
    this.#state = advanceDemotion(this.#state, event, hostMs(systemClock))
  }
}

function withReason(hook: ShellLine, reason: string): ShellLine {
  return { ...hook, env: { ...hook.env, LOCKKEEPER_REASON: reason } }
}
