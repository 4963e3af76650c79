/**
 * From `owe` until `--on-lost` has succeeded, the host is owed that hook. The wrapper runs all hooks, and keeps telling its supervisor
 * what is owed, which hook runs, and when to expect the next message. If that does not come, the supervisor takes over: see
 * late-demotion.ts. Before each hook the wrapper waits for a reply, so the two do not run hooks at the same time.
 */
import { setImmediate, setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { printInBackground } from '../../printing/background.js'
import { runHook, type ShellLine } from '../hooks.js'
import { newMark } from '../job-processes.js'
import type { OwedDemotion, SupervisorReport, TakenDemotion } from '../protocol.js'
import type { JobLimit } from './job-limit.js'
import type { JobLocks } from './job-locks.js'
import type { SupervisorProcess } from './supervisor-process.js'
import type { Supervisors } from './supervisors.js'

/** After its deadline, the wrapper has this long to begin the demotion itself. */
const LATE_MS = 200
/** When no successor is about to begin, it counts as frozen only after this time. */
const SILENT_MS = 5_000
const UPDATE_MS = 1_000
/** A supervisor that does not reply holds up a hook for no longer than this. */
const REPLY_MS = 1_000
const POLL_MS = 20

interface DemotionPlan {
  /** Without it, nothing is ever owed. */
  readonly onLost?: string
  readonly hookTimeout: number
  readonly key: string
}

/** What makes a demotion due. */
interface DemotionDeadlines {
  readonly held: JobLocks
  readonly limit: JobLimit
}

/** Its methods must not overlap. */
export class Demotion {
  /** It is called when this process learns that its supervisor has found it frozen. `run` then returns the supervisor's result. */
  onTakenOver: (() => void) | undefined
  readonly #supervisors: Supervisors
  readonly #plan: DemotionPlan
  #supervisor: SupervisorProcess | undefined
  #env: NodeJS.ProcessEnv = {}
  #deadlines: DemotionDeadlines | undefined
  /** True once `--on-lost` has started, so that the deadline of the lock is no longer urgent. */
  #hasBegun = false
  #running: OwedDemotion['running']
  #number = 1
  #dueAtMs = Infinity
  #taken: TakenDemotion | undefined
  /** True if `--on-elected` may have started after the supervisor's run, because this process froze just before. */
  #isPromotionLate = false
  /** Each returns true while an `--on-elected` runs that has survived its kill. */
  #strayPromotions: (() => boolean)[] = []
  #timer: Timer | undefined

  constructor(supervisors: Supervisors, plan: DemotionPlan) {
    this.#supervisors = supervisors
    this.#plan = plan
  }

  /** Starts the supervisor, if there is a hook for it. */
  prepare(): void {
    if (this.#plan.onLost === undefined) return
    this.#supervisor = this.#supervisors.prepare()
    this.#supervisor.listeners.add(this)
  }

  /** Replaces what was owed before. The hooks get `env`. */
  async owe(env: NodeJS.ProcessEnv, deadlines?: DemotionDeadlines): Promise<void> {
    if (this.#supervisor === undefined) this.prepare()
    if (this.#supervisors.isDemotionOwed) await this.#synchronize()
    this.#env = env
    this.#deadlines = deadlines
    this.#hasBegun = deadlines === undefined
    this.#supervisors.isDemotionOwed = this.#plan.onLost !== undefined
    void this.#update()
  }

  /** Runs `--on-elected`, if `mayStart` returns true at the last moment. Resolves with true if it has succeeded. */
  async promote(line: string, mayStart: () => boolean, signal: AbortSignal): Promise<boolean> {
    const hook = { flag: '--on-elected', line, env: this.#env, timeoutMs: this.#plan.hookTimeout } as const
    return await this.#runHook(hook, () => this.#taken === undefined && mayStart(), signal)
  }

  /** Runs `--on-lost`, unless the supervisor has just done that. Resolves with true if it has succeeded, and is no longer owed. */
  async run(reason: string): Promise<boolean> {
    if (!this.#supervisors.isDemotionOwed) return true
    if (this.#isPromotionLate) await this.#synchronize()
    this.#isPromotionLate = false
    this.#strayPromotions = this.#strayPromotions.filter((isRunning) => isRunning())
    const isOwnOk = await this.#runHook(this.#onLost(reason), () => this.#taken === undefined)
    const isOk = isOwnOk || (await this.#synchronize())
    if (isOk && this.#strayPromotions.length > 0) {
      printInBackground('--on-lost counts as failed, because the surviving --on-elected may undo it')
      return false
    }
    if (isOk) await this.cancel()
    return isOk
  }

  /** Nothing is owed any more. */
  async cancel(): Promise<void> {
    if (!this.#supervisors.isDemotionOwed) return
    this.#supervisors.isDemotionOwed = false
    await this.#synchronize()
  }

  onReport({ demotion }: SupervisorReport): void {
    if (demotion?.number !== this.#number) return
    const isNew = this.#taken === undefined
    this.#taken = demotion
    if (isNew) this.onTakenOver?.()
  }

  onEnded(): void {
    const { hasStarted, failure } = this.#supervisor!
    if (this.#taken?.isOk === undefined) this.#taken = undefined
    if (hasStarted) {
      this.prepare()
      void this.#update()
    } else
      printInBackground(
        `warning: the supervisor cannot run (${failure}), so --on-lost will not run if this process is killed or frozen`,
      )
  }

  async #runHook(hook: ShellLine, mayStart: () => boolean, signal?: AbortSignal): Promise<boolean> {
    const { flag, timeoutMs } = hook
    const mark = newMark()
    const note = (pid?: number): Promise<void> => {
      this.#running = { flag, mark, pid, untilMs: hostMs(systemClock) + timeoutMs }
      return this.#update()
    }
    const onSpawn = ({ pid }: { pid?: number | undefined }): void => {
      this.#isPromotionLate = flag === '--on-elected' && hostMs(systemClock) >= this.#dueAtMs
      this.#hasBegun ||= flag === '--on-lost'
      void note(pid)
    }
    const onSurvivors = (areRunning: () => boolean): void => {
      if (flag === '--on-elected') this.#strayPromotions.push(areRunning)
    }
    await note()
    const isOk = await runHook(hook, { mark, signal, mayStart, onSpawn, onSurvivors })
    this.#running = undefined
    void this.#update()
    return isOk
  }

  /** Waits until the supervisor is up to date and runs no hook. Resolves with true if it has demoted the host. */
  async #synchronize(): Promise<boolean> {
    await this.#update()
    if (this.#taken === undefined) return false
    // The supervisor enforces the timeout of our run, and then that of its own.
    const untilMs = systemClock.nowMs() + 2 * this.#plan.hookTimeout + SILENT_MS
    const isRunning = (): boolean => this.#taken !== undefined && this.#taken.isOk === undefined
    if (isRunning()) printInBackground('waiting for the --on-lost that the supervisor runs')
    while (isRunning() && systemClock.nowMs() < untilMs) await setTimeout(POLL_MS)
    const isOk = this.#taken?.isOk
    if (isOk === undefined)
      printInBackground('the supervisor has not said how --on-lost has ended, so that counts as failed')
    this.#taken = undefined
    this.#hasBegun = true
    this.#number++
    // After a success, the caller says what is owed next.
    if (!isOk) void this.#update()
    return isOk === true
  }

  /** Tells the supervisor what is owed, now and repeatedly. Resolves when it has replied. */
  async #update(): Promise<void> {
    this.#timer?.cancel()
    let owed: OwedDemotion | undefined
    if (this.#supervisors.isDemotionOwed) {
      const nowMs = hostMs(systemClock)
      const dueInMs = this.#dueInMs(nowMs)
      this.#dueAtMs = nowMs + dueInMs
      this.#timer = systemClock.after(Math.min(UPDATE_MS, dueInMs / 4), () => void this.#update())
      const { key } = this.#plan
      owed = {
        number: this.#number,
        key,
        hook: this.#onLost('lost'),
        dueAtMs: this.#dueAtMs,
        running: this.#running,
      }
    }
    // After a freeze of this process, a reply that has arrived meanwhile comes first.
    const late = setTimeout(REPLY_MS).then(() => setImmediate())
    await Promise.race([this.#supervisor?.send({ type: 'demotion', owed }), late])
  }

  #dueInMs(nowMs: number): number {
    const { held, limit } = this.#deadlines ?? {}
    const untilLossMs = (held?.remainingMs ?? 0) + LATE_MS
    if (this.#hasBegun) return Math.max(untilLossMs, SILENT_MS)
    return Math.min(untilLossMs, Math.max(0, (limit?.atMs ?? Infinity) - nowMs) + SILENT_MS)
  }

  #onLost(reason: string): ShellLine {
    const { onLost, hookTimeout: timeoutMs } = this.#plan
    return { flag: '--on-lost', line: onLost!, env: { ...this.#env, LOCKKEEPER_REASON: reason }, timeoutMs }
  }
}
