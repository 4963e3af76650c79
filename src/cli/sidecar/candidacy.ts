/**
 * Decides when a sidecar campaigns, leads and resigns. This module has no clock, and touches neither
 * processes nor the cluster.
 *
 *     cleaning ──▶ idle ── healthy ──▶ campaigning ── elected ──▶ in a term ──▶ pausing ──▶ idle
 *
 * A term (one period as leader) runs `--on-elected` and then the command. It ends in this order: /leader
 * answers 503, the command stops, `--on-lost` runs, and the name is released. After a loss, `--on-lost` runs
 * while the command is still being stopped, to save time.
 *
 * Between terms, a failed `--on-lost` is retried. A retry delays only the next `--on-elected` and the exit.
 */
import { EXIT, exitCodeOfSignal } from '../exit-codes.js'
import type { EndSignal } from '../process/signals.js'

const PAUSE_FIRST_MS = 1_000
const PAUSE_MS_MAX = 30_000
/** Leading for this long resets the backoff from earlier failures. */
const STEADY_MS = 60_000

export interface CandidacyRules {
  readonly isForever: boolean
  readonly hasCommand: boolean
  /**
   * The number of consecutive failed checks that makes the program unhealthy. Undefined without `--check`.
   */
  readonly checkFailures: number | undefined
  readonly cleansAtStart: boolean
  readonly repeatsDemotion: boolean
  readonly lockDelayMs: number
  /** True if the lock delay only gives `--on-lost` time to run, so it is skipped once that hook succeeds. */
  readonly isDelayForDemotion: boolean
}

/** Why a term ended. `--on-lost` gets this in LOCKKEEPER_REASON. */
export type TermEnd = 'lost' | 'overdue' | 'unhealthy' | 'failed' | 'exited' | 'requested' | 'stopped'

export type CandidacyEvent =
  | { readonly type: 'start' | 'elected' | 'lost' | 'overdue' | 'requested' | 'paused' | 'repeatDue' }
  | { readonly type: 'checked' | 'hookEnded'; readonly isOk: boolean }
  /** `wasSignalled` is true if the job ended on Ctrl-C or a hangup, which are meant for the sidecar too. */
  | { readonly type: 'jobEnded'; readonly code: number; readonly wasSignalled: boolean }
  | { readonly type: 'signal'; readonly signal: EndSignal }
  | { readonly type: 'hungUp' }
  /** The campaign has failed permanently, or the command can no longer be started. */
  | { readonly type: 'gaveUp'; readonly code: number }

export type CandidacyEffect =
  | { readonly type: 'campaign' | 'withdraw' | 'onElected' | 'killHook' | 'startJob' | 'dismissJob' }
  | { readonly type: 'onLost'; readonly reason: TermEnd | 'start' }
  | { readonly type: 'signalJob'; readonly signal: EndSignal }
  | { readonly type: 'release' | 'pause' | 'repeatAfter'; readonly ms: number }
  | { readonly type: 'exit'; readonly code: number }

interface TermState {
  readonly sinceMs: number
  hooks: 'waiting' | 'promoting' | 'promoted' | 'demoting' | 'demoted' | 'demotionFailed'
  job: 'none' | 'running' | 'stopping'
  jobCode?: number
  end?: TermEnd
  isLost?: true
}

/** The retry state of an `--on-lost` hook that has failed. */
interface FailedDemotion {
  readonly reason: TermEnd | 'start'
  readonly failures: number
  isRunning: boolean
  /** True once the final attempt before the exit has begun. */
  isLast: boolean
}

export class Candidacy {
  readonly #effects: CandidacyEffect[] = []
  #phase: 'cleaning' | 'idle' | 'campaigning' | 'pausing' | 'ended' = 'cleaning'
  #term: TermState | undefined
  #failedDemotion: FailedDemotion | undefined
  /**
   * True if a failed `--on-lost` may be retried: since it last started, the pause has passed or `--check` has
   * recovered.
   */
  #isRepeatDue = false
  #isHealthy: boolean
  #failedChecks = 0
  #failedTerms = 0
  /** Set once the sidecar has decided to exit. */
  #exitCode: number | undefined

  constructor(readonly rules: CandidacyRules) {
    this.#isHealthy = rules.checkFailures === undefined
  }

  /** The caller must also check by the clock that the leadership has not expired. */
  get isLeading(): boolean {
    return this.#term?.hooks === 'promoted' && this.#term.end === undefined
  }

  /** True while `--on-elected` runs and the term has not ended. */
  get isPromoting(): boolean {
    return this.#term?.hooks === 'promoting' && this.#term.end === undefined
  }

  get hasFailedDemotion(): boolean {
    return this.#failedDemotion !== undefined
  }

  /** True while the sidecar waits for a check to pass. */
  get isUnfit(): boolean {
    return this.#phase === 'idle' && this.#term === undefined
  }

  /** Returns the effects to perform, in order. */
  handle(event: CandidacyEvent, nowMs: number): CandidacyEffect[] {
    if (this.#phase === 'ended') return []
    this.#note(event, nowMs)
    if (this.#term?.hooks === 'waiting' && !this.#failedDemotion?.isRunning) this.#promote(this.#term)
    if (this.#term !== undefined) this.#windDown(this.#term, nowMs)
    if (this.#term === undefined) {
      this.#repeatDemotion()
      this.#stand()
    }
    return this.#effects.splice(0)
  }

  #note(event: CandidacyEvent, nowMs: number): void {
    switch (event.type) {
      case 'start':
        if (this.rules.cleansAtStart) this.#demote('start')
        else this.#phase = 'idle'
        break
      case 'checked':
        return this.#onChecked(event.isOk)
      case 'elected':
        this.#phase = 'idle'
        this.#term = { sinceMs: nowMs, hooks: 'waiting', job: 'none' }
        break
      case 'hookEnded':
        return this.#onHookEnded(event.isOk)
      case 'jobEnded':
        Object.assign(this.#term!, { job: 'none', jobCode: event.code })
        if (event.wasSignalled) this.#exitCode ??= 0
        return this.#endTerm(event.wasSignalled ? 'stopped' : 'exited')
      case 'lost':
      case 'overdue':
        return this.#onLoss(event.type)
      case 'requested':
        return this.#endTerm('requested')
      case 'signal':
        return this.#onSignal(event.signal)
      case 'hungUp':
        if (this.#term?.job !== 'running') this.#stop('SIGHUP')
        break
      case 'repeatDue':
        this.#isRepeatDue = true
        break
      case 'gaveUp':
        this.#exitCode ??= event.code
        break
      case 'paused':
        this.#phase = 'idle'
    }
  }

  #onChecked(isOk: boolean): void {
    if (isOk && this.#failedChecks > 0) this.#isRepeatDue = true
    this.#failedChecks = isOk ? 0 : this.#failedChecks + 1
    if (isOk) this.#isHealthy = true
    if (this.#failedChecks < this.rules.checkFailures!) return
    this.#isHealthy = false
    this.#endTerm('unhealthy')
  }

  #onHookEnded(isOk: boolean): void {
    const term = this.#term
    if (this.#failedDemotion?.isRunning) this.#onDemotionEnded(this.#failedDemotion.reason, isOk)
    else if (term === undefined) {
      this.#phase = 'idle'
      this.#onDemotionEnded('start', isOk)
    } else if (term.hooks === 'demoting') {
      term.hooks = isOk ? 'demoted' : 'demotionFailed'
      this.#onDemotionEnded(term.end!, isOk)
    } else {
      term.hooks = 'promoted'
      if (!isOk) this.#endTerm('failed')
      if (term.end !== undefined || !this.rules.hasCommand) return
      term.job = 'running'
      this.#effects.push({ type: 'startJob' })
    }
  }

  #promote(term: TermState): void {
    term.hooks = 'promoting'
    this.#failedDemotion = undefined
    this.#effects.push({ type: 'onElected' })
  }

  #demote(reason: TermEnd | 'start'): void {
    this.#isRepeatDue = false
    this.#effects.push({ type: 'onLost', reason })
  }

  #onDemotionEnded(reason: TermEnd | 'start', isOk: boolean): void {
    const { failures = 0, isLast = false } = this.#failedDemotion ?? {}
    this.#failedDemotion = isOk ? undefined : { reason, failures: failures + 1, isRunning: false, isLast }
    const isToWait = !this.#isRepeatDue && this.#exitCode === undefined && this.#term?.hooks !== 'waiting'
    if (!isOk && this.rules.repeatsDemotion && isToWait)
      this.#effects.push({ type: 'repeatAfter', ms: pauseMsAfter(failures) })
  }

  #repeatDemotion(): void {
    const failed = this.#failedDemotion
    if (!this.rules.repeatsDemotion || failed === undefined || failed.isRunning || failed.isLast) return
    failed.isLast = this.#exitCode !== undefined
    failed.isRunning = failed.isLast || this.#isRepeatDue
    if (failed.isRunning) this.#demote(failed.reason)
  }

  #onLoss(end: 'lost' | 'overdue'): void {
    const term = this.#term
    if (term === undefined || term.isLost) return
    term.isLost = true
    term.end = end
    if (term.hooks === 'promoting') this.#effects.push({ type: 'killHook' })
  }

  #onSignal(signal: EndSignal): void {
    const term = this.#term
    // Forward SIGHUP without resigning, because a server reloads on it and keeps running.
    if (signal === 'SIGHUP' && term?.job === 'running') {
      this.#effects.push({ type: 'signalJob', signal })
      return
    }
    // With `--forever`, a standby ignores SIGHUP, because a request to reload the command is sent to all
    // hosts.
    const { isForever, hasCommand } = this.rules
    if (signal === 'SIGHUP' && isForever && hasCommand && this.#exitCode === undefined) return
    // If the job is already being stopped, don't forward the sidecar's first signal: the job would take it
    // for a second stop request.
    if (term?.job === 'running' || (term?.job === 'stopping' && this.#exitCode !== undefined)) {
      term.job = 'stopping'
      this.#effects.push({ type: 'signalJob', signal })
    }
    this.#stop(signal)
  }

  #stop(signal: EndSignal): void {
    this.#exitCode ??= this.rules.isForever ? 0 : exitCodeOfSignal(signal)
    this.#endTerm('stopped')
  }

  #endTerm(end: TermEnd): void {
    if (this.#term !== undefined) this.#term.end ??= end
  }

  #windDown(term: TermState, nowMs: number): void {
    if (term.end === undefined) return
    if (term.job === 'running') {
      term.job = 'stopping'
      // After a loss, the supervisor already stops the job.
      if (!term.isLost) this.#effects.push({ type: 'dismissJob' })
    }
    if (term.hooks === 'promoted' && (term.isLost || term.job === 'none')) {
      term.hooks = 'demoting'
      this.#demote(term.end)
    }
    if (term.job === 'none' && (term.hooks === 'demoted' || term.hooks === 'demotionFailed'))
      this.#leave(term, nowMs)
  }

  #leave({ sinceMs, hooks, end, isLost, jobCode = 0 }: TermState, nowMs: number): void {
    const { isForever, lockDelayMs, isDelayForDemotion } = this.rules
    const cooldownMs = (isLost && !isDelayForDemotion) || hooks === 'demotionFailed' ? lockDelayMs : 0
    this.#term = undefined
    this.#effects.push({ type: 'release', ms: cooldownMs })
    const isDeposed = isLost || end === 'unhealthy' || end === 'failed'
    if (!isForever) this.#exitCode = isDeposed ? EXIT.lost : jobCode
    if (this.#exitCode !== undefined || end === 'lost') return
    const hasFailed = isDeposed || (end === 'exited' && jobCode !== 0)
    if (!hasFailed || nowMs - sinceMs >= STEADY_MS) this.#failedTerms = 0
    const pauseMs = pauseMsAfter(this.#failedTerms)
    if (hasFailed) this.#failedTerms++
    this.#phase = 'pausing'
    // Pause for the cooldown too. Otherwise this candidate could queue during the cooldown and, with a high
    // priority, win again.
    this.#effects.push({ type: 'pause', ms: cooldownMs + pauseMs })
  }

  #stand(): void {
    const code = this.#exitCode
    if (this.#phase === 'campaigning' && (code !== undefined || !this.#isHealthy)) {
      this.#phase = 'idle'
      this.#effects.push({ type: 'withdraw' })
    }
    if (code !== undefined && this.#phase !== 'cleaning' && !this.#failedDemotion?.isRunning) {
      this.#phase = 'ended'
      this.#effects.push({ type: 'exit', code })
    } else if (code === undefined && this.#phase === 'idle' && this.#isHealthy) {
      this.#phase = 'campaigning'
      this.#effects.push({ type: 'campaign' })
    }
  }
}

function pauseMsAfter(failures: number): number {
  return Math.min(PAUSE_FIRST_MS * 2 ** failures, PAUSE_MS_MAX)
}
