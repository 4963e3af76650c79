import type { Leadership } from '../../client/index.js'
import { processClock } from '../../client/system.js'
import { systemClock } from '../../platform/clock.js'
import { reportError } from '../errors.js'
import { EXIT } from '../exit-codes.js'
import { environmentOfJob, environmentOfUser } from '../jobs/environment.js'
import { type LossKind, lossText, printReleaseRequests, runWhileHeld } from '../jobs/held-command.js'
import { runHook } from '../jobs/hooks.js'
import { JobLimit } from '../jobs/job-limit.js'
import { lostMarginMs } from '../jobs/margin.js'
import { flushMessages, printInBackground } from '../jobs/messages.js'
import { Supervisors } from '../jobs/supervisors.js'
import { formatDuration } from '../printing/durations.js'
import { printEscaped } from '../printing/print.js'
import { aborted, type EndSignal, InterruptedError, onEndSignal } from '../running/signals.js'
import { Campaigner, type ElectRequest } from './campaigner.js'
import { Candidacy, type CandidacyEffect, type CandidacyEvent, type TermEnd } from './candidacy.js'
import { keepChecking } from './checks.js'
import { type LeaderStatus, serveLeader } from './leader-port.js'

const RESIGNATIONS: Partial<Record<TermEnd | 'start', string>> = {
  unhealthy: 'the check keeps failing',
  failed: '--on-elected has failed',
  exited: 'the command has ended',
  requested: 'somebody has asked for that',
  stopped: 'a signal has arrived',
}

interface SidecarTerm {
  readonly leadership: Leadership
  readonly limit: JobLimit
  readonly hookKiller: AbortController
  readonly dismissal: AbortController
  /** It is set while the command runs. */
  signalJob?: ((signal: EndSignal) => void) | undefined
  isLost?: true
}

/** Resolves with the exit code. Rejects with a `ListenError` before any campaign. */
export async function runSidecar(request: ElectRequest): Promise<number> {
  using supervisors = new Supervisors(request)
  return await new Sidecar(request, supervisors).run()
}

/** Performs what `Candidacy` decides, and tells it what happens. */
class Sidecar {
  readonly #request: ElectRequest
  readonly #supervisors: Supervisors
  readonly #candidacy: Candidacy
  readonly #campaigner: Campaigner
  readonly #ended = new AbortController()
  #campaign = new AbortController()
  #term: SidecarTerm | undefined
  #checkProblem: string | undefined
  #exitCode = 0

  constructor(request: ElectRequest, supervisors: Supervisors) {
    this.#request = request
    this.#supervisors = supervisors
    this.#campaigner = new Campaigner(request)
    this.#candidacy = new Candidacy({
      isForever: request.forever === true,
      hasCommand: request.command.length > 0,
      checkFailures: request.check === undefined ? undefined : request.checkFailures,
      cleansAtStart: request.onLostAtStart === true,
      lockDelayMs: request.lockDelay,
    })
  }

  async run(): Promise<number> {
    const { http, check, checkInterval: intervalMs, checkTimeout: timeoutMs } = this.#request
    const { signal } = this.#ended
    const port = http === undefined ? undefined : await serveLeader(http, () => this.#status())
    onEndSignal((signal) => this.#handle({ type: 'signal', signal }))
    this.#handle({ type: 'start' })
    if (port !== undefined) void this.#campaigner.observe()
    if (check !== undefined)
      void keepChecking({ check, env: this.#environment(), intervalMs, timeoutMs, signal }, (problem) =>
        this.#onChecked(problem),
      )
    await aborted(signal)
    await this.#campaigner.close()
    port?.close()
    await flushMessages()
    return this.#exitCode
  }

  #status(): LeaderStatus {
    const { name, value } = this.#request
    const term = this.#term
    if (this.#candidacy.isLeading && term?.leadership.isLeader && !term.limit.isReached)
      return { name, isLeader: true, token: term.leadership.token, leader: value }
    return { name, isLeader: false, token: null, leader: this.#campaigner.otherLeader ?? null }
  }

  #handle(event: CandidacyEvent): void {
    for (const effect of this.#candidacy.handle(event, systemClock.nowMs())) this.#perform(effect)
  }

  /** The event that follows an effect always comes later, so that the effects of two events do not mix. */
  #perform(effect: CandidacyEffect): void {
    const term = this.#term!
    switch (effect.type) {
      case 'campaign':
        return void this.#stand()
      case 'withdraw':
        return this.#campaign.abort()
      case 'onElected':
        return void this.#promote(term)
      case 'killHook':
        return term.hookKiller.abort()
      case 'onLost':
        return void this.#demote(effect.reason)
      case 'startJob':
        return void this.#runJob(term)
      case 'signalJob':
        return term.signalJob?.(effect.signal)
      case 'dismissJob':
        return term.dismissal.abort()
      case 'release':
        this.#term = undefined
        term.limit[Symbol.dispose]()
        return this.#campaigner.release(term.leadership, effect.ms)
      case 'pause':
        printInBackground(`standing again in ${formatDuration(effect.ms)}`)
        return void processClock.after(effect.ms, () => this.#handle({ type: 'paused' }))
      case 'exit':
        this.#exitCode = effect.code
        this.#ended.abort()
    }
  }

  #onChecked(problem: string | undefined): void {
    if (problem !== this.#checkProblem)
      printInBackground(problem === undefined ? 'the check passes again' : `the check fails: ${problem}`)
    this.#checkProblem = problem
    this.#handle({ type: 'checked', isOk: problem === undefined })
    if (!this.#candidacy.isUnfit || this.#campaigner.waitMs > 0) return
    printInBackground('the check has not passed within the time of --wait; nothing was started')
    this.#handle({ type: 'gaveUp', code: EXIT.tempFail })
  }

  async #stand(): Promise<void> {
    this.#campaign = new AbortController()
    const { signal } = this.#campaign
    if (this.#request.command.length > 0) this.#supervisors.prepare()
    let leadership: Leadership
    try {
      leadership = await this.#campaigner.campaign(signal)
    } catch (error) {
      if (!signal.aborted) this.#handle({ type: 'gaveUp', code: reportError(error) })
      return
    }
    if (signal.aborted) this.#campaigner.release(leadership, 0)
    else this.#begin(leadership)
  }

  #begin(leadership: Leadership): void {
    const { name, command, maxHold, resignOnRequest } = this.#request
    const limit = new JobLimit(maxHold)
    const term = { leadership, limit, hookKiller: new AbortController(), dismissal: new AbortController() }
    this.#term = term
    void aborted(leadership.signal).then(() => this.#lose(term, 'lost'))
    void aborted(limit.signal).then(() => this.#lose(term, 'overdue'))
    leadership.onReleaseRequested(() => {
      if (resignOnRequest && this.#term === term) this.#handle({ type: 'requested' })
    })
    if (command.length === 0) {
      printReleaseRequests(leadership)
      printEscaped(`elected leader of "${name}" with token ${leadership.token}`)
    }
    this.#handle({ type: 'elected' })
  }

  #lose(term: SidecarTerm, kind: LossKind): void {
    if (this.#term !== term || term.isLost) return
    term.isLost = true
    // A job reports the loss when it has ended.
    if (term.signalJob === undefined) printInBackground(lossText(term.leadership, kind, term.limit))
    this.#handle({ type: kind })
  }

  async #promote(term: SidecarTerm): Promise<void> {
    const { onElected, hookTimeout: timeoutMs } = this.#request
    const run = { env: this.#environment(), timeoutMs, signal: term.hookKiller.signal }
    const isOk = await (onElected === undefined || runHook('--on-elected', onElected, run))
    // If this process was frozen, its timers may not have run yet.
    if (!term.leadership.isLeader) this.#lose(term, 'lost')
    this.#handle({ type: 'hookEnded', isOk })
  }

  async #demote(reason: TermEnd | 'start'): Promise<void> {
    const { name, onLost, hookTimeout: timeoutMs, ttl, lockDelay } = this.#request
    if (this.#term !== undefined && !this.#term.isLost)
      printInBackground(`resigning as the leader of "${name}": ${RESIGNATIONS[reason]}`)
    const env = { ...this.#environment(), LOCKKEEPER_REASON: reason }
    const [beganMs, safeMs] = [systemClock.nowMs(), lostMarginMs(ttl) + lockDelay]
    const isOk = await (onLost === undefined || runHook('--on-lost', onLost, { env, timeoutMs }))
    if (reason === 'lost' && systemClock.nowMs() - beganMs > safeMs)
      printInBackground(
        `--on-lost took longer than ${formatDuration(safeMs)}, so another candidate may have led meanwhile. Raise --lock-delay`,
      )
    this.#handle({ type: 'hookEnded', isOk })
  }

  async #runJob(term: SidecarTerm): Promise<void> {
    const { leadership, limit, dismissal } = term
    const signals = {
      interrupted: new AbortController().signal,
      to: (forward: (signal: EndSignal) => void): void => {
        term.signalJob = forward
      },
    }
    const {
      code,
      how,
      wasSignalled = false,
    } = await runWhileHeld(
      leadership,
      this.#request.command,
      { signals, supervisors: this.#supervisors },
      { limit, dismissal: dismissal.signal },
      (kind) => this.#lose(term, kind),
    ).catch((error: unknown) => ({
      code: reportError(error),
      wasSignalled: error instanceof InterruptedError,
      how: undefined,
    }))
    term.signalJob = undefined
    if (how !== undefined && code !== 0 && !term.isLost)
      printInBackground(`the command has exited with ${code}`)
    this.#handle({ type: 'jobEnded', code, wasSignalled })
  }

  #environment(): NodeJS.ProcessEnv {
    const { name, value } = this.#request
    const term = this.#term
    const ofTerm =
      term === undefined
        ? { ...environmentOfUser(), LOCKKEEPER_TOKEN: '' }
        : { ...environmentOfJob(term.leadership), ...term.limit.variables }
    return { ...ofTerm, LOCKKEEPER_NAME: name, LOCKKEEPER_VALUE: value }
  }
}
