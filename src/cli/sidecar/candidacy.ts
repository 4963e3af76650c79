/**
 * Decides when a sidecar stands, leads and resigns. It has no clock, and touches neither a process nor the cluster.
 *
 *     cleaning ──▶ idle ── healthy ──▶ campaigning ── elected ──▶ in a term ──▶ pausing ──▶ idle
 *
 * A term runs `--on-elected` and then the command. It ends in this order: /leader says 503, the command stops, `--on-lost` runs, and the
 * name is released. After a loss there is no time for that, so `--on-lost` runs while the command is being ended.
 */
import { EXIT, exitCodeOfSignal } from '../exit-codes.js'
import type { EndSignal } from '../running/signals.js'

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
  readonly lockDelayMs: number
}

/** `--on-lost` gets this in LOCKKEEPER_REASON. */
export type TermEnd = 'lost' | 'overdue' | 'unhealthy' | 'failed' | 'exited' | 'requested' | 'stopped'

export type CandidacyEvent =
  | { readonly type: 'start' | 'elected' | 'lost' | 'overdue' | 'requested' | 'paused' }
  | { readonly type: 'checked' | 'hookEnded'; readonly isOk: boolean }
  /** `wasSignalled` is true if it has obeyed Ctrl-C or a hangup, which are meant for the sidecar too. */
  | { readonly type: 'jobEnded'; readonly code: number; readonly wasSignalled: boolean }
  | { readonly type: 'signal'; readonly signal: EndSignal }
  /** The campaign has failed for good. */
  | { readonly type: 'gaveUp'; readonly code: number }

export type CandidacyEffect =
  | { readonly type: 'campaign' | 'withdraw' | 'onElected' | 'killHook' | 'startJob' | 'dismissJob' }
  | { readonly type: 'onLost'; readonly reason: TermEnd | 'start' }
  | { readonly type: 'signalJob'; readonly signal: EndSignal }
  | { readonly type: 'release' | 'pause'; readonly ms: number }
  | { readonly type: 'exit'; readonly code: number }

interface TermState {
  readonly sinceMs: number
  hooks: 'promoting' | 'promoted' | 'demoting' | 'demoted' | 'demotionFailed'
  job: 'none' | 'running' | 'stopping'
  jobCode?: number
  end?: TermEnd
  isLost?: true
}

export class Candidacy {
  readonly #rules: CandidacyRules
  readonly #effects: CandidacyEffect[] = []
  #phase: 'cleaning' | 'idle' | 'campaigning' | 'pausing' | 'ended' = 'cleaning'
  #term: TermState | undefined
  #isHealthy: boolean
  #failedChecks = 0
  #failedTerms = 0
  /** It is set when the sidecar is to exit. */
  #exitCode: number | undefined

  constructor(rules: CandidacyRules) {
    this.#rules = rules
    this.#isHealthy = rules.checkFailures === undefined
  }

  /** The caller must also ask the clock whether the leadership still lasts. */
  get isLeading(): boolean {
    return this.#term?.hooks === 'promoted' && this.#term.end === undefined
  }

  /** It waits for a check to pass. */
  get isUnfit(): boolean {
    return this.#phase === 'idle' && this.#term === undefined
  }

  /** Returns what to do, in order. */
  handle(event: CandidacyEvent, nowMs: number): CandidacyEffect[] {
    if (this.#phase === 'ended') return []
    this.#note(event, nowMs)
    if (this.#term !== undefined) this.#windDown(this.#term, nowMs)
    if (this.#term === undefined) this.#stand()
    return this.#effects.splice(0)
  }

  #note(event: CandidacyEvent, nowMs: number): void {
    switch (event.type) {
      case 'start':
        if (this.#rules.cleansAtStart) this.#effects.push({ type: 'onLost', reason: 'start' })
        else this.#phase = 'idle'
        break
      case 'checked':
        return this.#onChecked(event.isOk)
      case 'elected':
        this.#phase = 'idle'
        this.#term = { sinceMs: nowMs, hooks: 'promoting', job: 'none' }
        this.#effects.push({ type: 'onElected' })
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
      case 'gaveUp':
        this.#exitCode ??= event.code
        break
      case 'paused':
        this.#phase = 'idle'
    }
  }

  #onChecked(isOk: boolean): void {
    this.#failedChecks = isOk ? 0 : this.#failedChecks + 1
    if (isOk) this.#isHealthy = true
    if (this.#failedChecks < this.#rules.checkFailures!) return
    this.#isHealthy = false
    this.#endTerm('unhealthy')
  }

  #onHookEnded(isOk: boolean): void {
    const term = this.#term
    if (term === undefined) this.#phase = 'idle'
    else if (term.hooks === 'demoting') term.hooks = isOk ? 'demoted' : 'demotionFailed'
    else {
      term.hooks = 'promoted'
      if (!isOk) this.#endTerm('failed')
      if (term.end !== undefined || !this.#rules.hasCommand) return
      term.job = 'running'
      this.#effects.push({ type: 'startJob' })
    }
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
    // A job that was dismissed has had its first request to stop, and would take this for the second.
    if (term?.job === 'running' || (term?.job === 'stopping' && this.#exitCode !== undefined)) {
      term.job = 'stopping'
      this.#effects.push({ type: 'signalJob', signal })
    }
    this.#exitCode ??= this.#rules.isForever ? 0 : exitCodeOfSignal(signal)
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
      this.#effects.push({ type: 'onLost', reason: term.end })
    }
    if (term.job === 'none' && (term.hooks === 'demoted' || term.hooks === 'demotionFailed'))
      this.#leave(term, nowMs)
  }

  #leave({ sinceMs, hooks, end, isLost, jobCode = 0 }: TermState, nowMs: number): void {
    const { isForever, lockDelayMs } = this.#rules
    const cooldownMs = isLost || hooks === 'demotionFailed' ? lockDelayMs : 0
    this.#term = undefined
    this.#effects.push({ type: 'release', ms: cooldownMs })
    const isDeposed = isLost || end === 'unhealthy' || end === 'failed'
    if (!isForever) this.#exitCode = isDeposed ? EXIT.lost : jobCode
    if (this.#exitCode !== undefined || end === 'lost') return
    const hasFailed = isDeposed || (end === 'exited' && jobCode !== 0)
    if (!hasFailed || nowMs - sinceMs >= STEADY_MS) this.#failedTerms = 0
    const pauseMs = Math.min(PAUSE_FIRST_MS * 2 ** this.#failedTerms, PAUSE_MS_MAX)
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
    if (code !== undefined && this.#phase !== 'cleaning') {
      this.#phase = 'ended'
      this.#effects.push({ type: 'exit', code })
    } else if (this.#phase === 'idle' && this.#isHealthy) {
      this.#phase = 'campaigning'
      this.#effects.push({ type: 'campaign' })
    }
  }
}
