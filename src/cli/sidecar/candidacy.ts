/**
 * Decides when a sidecar stands, leads and resigns. It has no clock, and touches neither a process nor the cluster.
 *
 *     cleaning ──▶ idle ── healthy ──▶ campaigning ── elected ──▶ in a term ──▶ pausing ──▶ idle
 *
 * A term runs `--on-elected` and then the command. It ends in this order: /leader says 503, the command stops, `--on-lost` runs, and the
 * name is released. After a loss there is no time for that, so `--on-lost` runs while the command is being ended.
 *
 * Between two terms, an `--on-lost` that has failed is repeated. That holds up only the next `--on-elected`, and the exit.
 */
import { EXIT, exitCodeOfSignal } from '../exit-codes.js'
import type { EndSignal } from '../process/signals.js'

const PAUSE_FIRST_MS = 1_000
const PAUSE_MS_MAX = 30_000
/** After a term of this length, earlier failures are forgotten. */
const STEADY_MS = 60_000

export interface CandidacyRules {
  readonly isForever: boolean
  readonly hasCommand: boolean
  /** This many failed checks in a row make the program unhealthy. It is undefined if there is no check. */
  readonly checkFailures: number | undefined
  readonly cleansAtStart: boolean
  readonly repeatsDemotion: boolean
  readonly lockDelayMs: number
  /** The lock delay only waits for `--on-lost`, so a release after its success leaves none. */
  readonly isDelayForDemotion: boolean
}

/** `--on-lost` gets this in LOCKKEEPER_REASON. */
export type TermEnd = 'lost' | 'overdue' | 'unhealthy' | 'failed' | 'exited' | 'requested' | 'stopped'

export type CandidacyEvent =
  | { readonly type: 'start' | 'elected' | 'lost' | 'overdue' | 'requested' | 'paused' | 'repeatDue' }
  | { readonly type: 'checked' | 'hookEnded'; readonly isOk: boolean }
  /** `wasSignalled` is true if it has obeyed Ctrl-C or a hangup, which are meant for the sidecar too. */
  | { readonly type: 'jobEnded'; readonly code: number; readonly wasSignalled: boolean }
  | { readonly type: 'signal'; readonly signal: EndSignal }
  /** The terminal has gone. */
  | { readonly type: 'hungUp' }
  /** The campaign has failed for good, or no command can be started any more. */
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

/** The last run of `--on-lost` has failed. */
interface FailedDemotion {
  readonly reason: TermEnd | 'start'
  readonly failures: number
  isRunning: boolean
  /** The run before the exit has begun. */
  isLast: boolean
}

export class Candidacy {
  readonly #effects: CandidacyEffect[] = []
  #phase: 'cleaning' | 'idle' | 'campaigning' | 'pausing' | 'ended' = 'cleaning'
  #term: TermState | undefined
  #failedDemotion: FailedDemotion | undefined
  /** The pause has passed, or the check has recovered, since `--on-lost` last started. */
  #isRepeatDue = false
  #isHealthy: boolean
  #failedChecks = 0
  #failedTerms = 0
  /** It is set when the sidecar is to exit. */
  #exitCode: number | undefined

  constructor(readonly rules: CandidacyRules) {
    this.#isHealthy = rules.checkFailures === undefined
  }

  /** The caller must also ask the clock whether the leadership still lasts. */
  get isLeading(): boolean {
    return this.#term?.hooks === 'promoted' && this.#term.end === undefined
  }

  /** Nothing has ended the term that is beginning. */
  get isPromoting(): boolean {
    return this.#term?.hooks === 'promoting' && this.#term.end === undefined
  }

  get hasFailedDemotion(): boolean {
    return this.#failedDemotion !== undefined
  }

  /** It waits for a check to pass. */
  get isUnfit(): boolean {
    return this.#phase === 'idle' && this.#term === undefined
  }

  /** Returns what to do, in order. */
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
    // A server reloads on SIGHUP, and goes on.
    if (signal === 'SIGHUP' && term?.job === 'running') {
      this.#effects.push({ type: 'signalJob', signal })
      return
    }
    // A reload goes to all hosts, also to those whose command does not run.
    const { isForever, hasCommand } = this.rules
    if (signal === 'SIGHUP' && isForever && hasCommand && this.#exitCode === undefined) return
    // A job that was dismissed has had its first request to stop, and would take this for the second.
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
      // After a loss, the job's supervisor ends it.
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
    // A candidate with a high priority would pass all others if it queued during the cooldown.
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
