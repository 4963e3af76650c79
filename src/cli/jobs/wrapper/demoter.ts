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
/** A supervisor that does not reply holds up a hook for no longer than this. */
const REPLY_MS = 1_000
const POLL_MS = 20

/** Drives demotion.ts in the wrapper, and runs the hooks. Its methods must not overlap. */
export class Demoter {
  /** This is called when the wrapper learns that its supervisor has found it frozen. `run` then returns the supervisor's result. */
  onTakenOver: ((held: JobLocks | undefined) => void) | undefined
  #state: DemotionState
  #supervisor: SupervisorProcess | undefined
  #deadlines: { readonly held?: JobLocks; readonly limit?: JobLimit } = {}
  /** Each returns true while an `--on-elected` runs that has survived its kill. */
  #strayPromotions: (() => boolean)[] = []
  #timer: Timer | undefined

  /** Without `onLost`, nothing is ever owed. */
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

  /** Starts the supervisor, if there is a hook for it. */
  prepare(): void {
    if (this.flags.onLost === undefined) return
    this.#supervisor = this.supervisors.prepare()
    this.#supervisor.listeners.add(this)
  }

  /** From now on, `--on-lost` must run with `env` when the term ends. That replaces any earlier duty to run it. */
  async owe(env: NodeJS.ProcessEnv, deadlines?: { held: JobLocks; limit: JobLimit }): Promise<void> {
    const { onLost: line, hookTimeout: timeoutMs } = this.flags
    if (line === undefined) return
    if (this.#supervisor === undefined) this.prepare()
    if (this.isOwed) await this.#catchUp()
    this.#deadlines = deadlines ?? {}
    const hook = withReason({ flag: '--on-lost', line, env, timeoutMs }, 'lost')
    void this.#tell({ type: 'owed', hook, isUrgent: deadlines !== undefined })
  }

  /** Runs `--on-elected`, if `mayStart` returns true at the last moment. Resolves with true if the hook has succeeded. */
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

  /** Runs `--on-lost`, unless the supervisor has just done that. Resolves with true if the hook has succeeded, and is no longer owed. */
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

  /** The supervisor replies before each hook, so the two processes do not run hooks at the same time. */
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

  /** Waits until the supervisor is up to date and runs no hook. Resolves with true if it has demoted the host. */
  async #catchUp(): Promise<boolean> {
    await this.#tell()
    if (!takeoverOf(this.#state)) return false
    // The supervisor enforces the timeout of our run, and then that of its own.
    const untilMs = systemClock.nowMs() + 2 * this.flags.hookTimeout + SILENT_MS
    const isRunning = (): boolean => !!takeoverOf(this.#state) && this.#state.takeover?.isOk === undefined
    if (isRunning()) printInBackground('waiting for the --on-lost that the supervisor runs')
    while (isRunning() && systemClock.nowMs() < untilMs) await setTimeout(POLL_MS)
    const isOk = takeoverOf(this.#state)?.isOk
    if (isOk === undefined)
      printInBackground('the supervisor has not said how --on-lost has ended, so that counts as failed')
    this.#handle({ type: 'caughtUp' })
    // After a success, the caller says what is owed next.
    if (!isOk) void this.#tell()
    return isOk === true
  }

  /** Sends the supervisor the state that follows the event, now and repeatedly. Resolves when it has replied. */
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
