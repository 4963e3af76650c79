import type { Leadership } from '../../client/index.js'
import { processClock } from '../../client/system.js'
import { systemClock, type Timer } from '../../platform/clock.js'
import type { Listener } from '../../platform/net/listener.js'
import { untilAborted } from '../../platform/pause.js'
import { reportError } from '../errors.js'
import { EXIT } from '../exit-codes.js'
import { Demoter } from '../jobs/wrapper/demoter.js'
import { demotionKey, EarlierDemotions } from '../jobs/wrapper/earlier-demotions.js'
import { environmentOfJob, environmentOfUser } from '../jobs/wrapper/environment.js'
import { type LossKind, lossText, printReleaseRequests, runWhileHeld } from '../jobs/wrapper/held-command.js'
import { JobLimit } from '../jobs/wrapper/job-limit.js'
import { lostMarginMs } from '../jobs/wrapper/margin.js'
import { NoSupervisorError, Supervisors } from '../jobs/wrapper/supervisors.js'
import { detachOutput, flushMessages, printInBackground } from '../printing/background.js'
import { formatDuration } from '../printing/durations.js'
import { printEscaped } from '../printing/print.js'
import { type EndSignal, InterruptedError, onEndSignal } from '../process/signals.js'
import { hasLostTerminal } from '../process/terminal.js'
import { Campaigner, type ElectRequest } from './campaigner.js'
import { Candidacy, type CandidacyEffect, type CandidacyEvent, type TermEnd } from './candidacy.js'
import { type CheckResult, keepChecking } from './checks.js'
import { type LeaderStatus, serveLeader } from './leader-port.js'
import { sidecarMetrics } from './metrics.js'

/**
 * The terminal is checked again this long after SIGHUP, which a shell may forward just before the terminal
 * closes.
 */
const HANGUP_MS = 1_000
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
  /** Forwards a signal to the command. Set only while the command runs. */
  signalJob?: ((signal: EndSignal) => void) | undefined
  isLost?: true
}

/** Resolves with the exit code. Rejects with a `ListenError` before any campaign. */
export async function runSidecar(request: ElectRequest): Promise<number> {
  await using supervisors = new Supervisors(request)
  return await new Sidecar(request, supervisors).run()
}

/** Performs the effects that `Candidacy` returns, and feeds it events. */
class Sidecar {
  readonly #request: ElectRequest
  readonly #supervisors: Supervisors
  readonly #candidacy: Candidacy
  readonly #campaigner: Campaigner
  readonly #demoter: Demoter
  readonly #earlierDemotions: EarlierDemotions
  readonly #ended = new AbortController()
  #campaign = new AbortController()
  #term: SidecarTerm | undefined
  #lastCheck: CheckResult | undefined
  #repeat: Timer | undefined
  #exitCode = 0

  constructor(request: ElectRequest, supervisors: Supervisors) {
    this.#request = request
    this.#supervisors = supervisors
    this.#campaigner = new Campaigner(request)
    const key = demotionKey([request.name], request.value)
    this.#demoter = new Demoter(supervisors, request, key)
    this.#earlierDemotions = new EarlierDemotions(key, request.hookTimeout)
    this.#candidacy = new Candidacy({
      isForever: request.forever === true,
      hasCommand: request.command.length > 0,
      checkFailures: request.check === undefined ? undefined : request.checkFailures,
      cleansAtStart: request.onLostAtStart === true,
      repeatsDemotion: request.forever === true && !request.onLostOnce,
      lockDelayMs: request.lockDelay,
      isDelayForDemotion: request.isDelayForDemotion === true,
    })
  }

  async run(): Promise<number> {
    const { http, check, checkInterval: intervalMs, checkTimeout: timeoutMs } = this.#request
    const { signal } = this.#ended
    const port = http === undefined ? undefined : await this.#serve(http)
    detachOutput()
    this.#listenForSignals()
    this.#demoter.prepare()
    this.#demoter.onTakenOver = (held) => this.#onTakenOver(held)
    this.#handle({ type: 'start' })
    if (port !== undefined) void this.#campaigner.observe()
    const checking =
      check &&
      keepChecking({ check, env: this.#environment(), intervalMs, timeoutMs, signal }, (result) =>
        this.#onChecked(result),
      )
    await untilAborted(signal)
    if (this.#candidacy.hasFailedDemotion)
      printInBackground('exiting although --on-lost has not succeeded, so check this host')
    // Wait for a shell check too, because it must be killed before the exit.
    await Promise.all([
      this.#demoter.cancel(),
      this.#campaigner.close(),
      typeof check === 'string' && checking,
    ])
    port?.close()
    await flushMessages()
    return this.#exitCode
  }

  #serve(address: string): Promise<Listener> {
    const { name, check } = this.#request
    const metrics = sidecarMetrics(name, () => ({
      is_leader: this.#status().isLeader,
      check_passes:
        this.#lastCheck === undefined ? check === undefined : this.#lastCheck.problem === undefined,
      demotion_failed: this.#candidacy.hasFailedDemotion,
    }))
    return serveLeader(address, () => this.#status(), metrics)
  }

  #listenForSignals(): void {
    const { forever, command } = this.#request
    if (forever && command.length > 0) process.on('SIGUSR2', () => {})
    const checkTerminal = (): void => {
      if (hasLostTerminal()) this.#handle({ type: 'hungUp' })
    }
    onEndSignal((signal) => {
      this.#handle({ type: 'signal', signal })
      if (signal !== 'SIGHUP') return
      checkTerminal()
      systemClock.after(HANGUP_MS, checkTerminal)
    })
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

  /**
   * An effect never raises its resulting event synchronously, so the effects of two events never interleave.
   */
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
      case 'repeatAfter':
        printInBackground(
          `running --on-lost again in ${formatDuration(effect.ms)}, unless this host leads by then`,
        )
        this.#repeat = processClock.after(effect.ms, () => this.#handle({ type: 'repeatDue' }))
        return
      case 'exit':
        this.#exitCode = effect.code
        this.#ended.abort()
    }
  }

  #onChecked(result: CheckResult): void {
    const { problem, stderr } = result
    const detail = stderr && `. Its stderr ends with: ${stderr}`
    if (problem !== this.#lastCheck?.problem)
      printInBackground(
        problem === undefined ? 'the check passes again' : `the check fails: ${problem}${detail}`,
      )
    this.#lastCheck = result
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
      await this.#earlierDemotions.ended(signal)
      signal.throwIfAborted()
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
    void untilAborted(leadership.signal).then(() => this.#lose(term, 'lost'))
    void untilAborted(limit.signal).then(() => this.#lose(term, 'overdue'))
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
    // A running job reports the loss itself when it ends.
    if (term.signalJob === undefined) printInBackground(lossText(term.leadership, kind, term.limit))
    this.#handle({ type: kind })
  }

  #onTakenOver(held: unknown): void {
    const term = this.#term
    if (term !== undefined && term.leadership === held) {
      this.#lose(term, 'lost')
      // Stop the command too: if it started after the takeover, the supervisor has not stopped it.
      term.dismissal.abort()
    } else this.#handle({ type: 'repeatDue' })
  }

  async #promote(term: SidecarTerm): Promise<void> {
    const { onElected, onLost, command } = this.#request
    const [{ leadership: held, limit, hookKiller }, env] = [term, this.#environment()]
    await this.#earlierDemotions.ended()
    this.#demoter.prepare()
    if (onLost !== undefined || command.length > 0) await this.#supervisors.prepare().settled
    await this.#demoter.owe(env, { held, limit })
    const stillLeads = (): boolean => {
      // Check by the clock, because timers may not have fired yet after a freeze.
      if (!held.isLeader) this.#lose(term, 'lost')
      return this.#candidacy.isPromoting
    }
    const isOk =
      onElected === undefined || (await this.#demoter.promote(onElected, env, stillLeads, hookKiller.signal))
    this.#handle({ type: 'hookEnded', isOk: stillLeads() && isOk })
  }

  async #demote(reason: TermEnd | 'start'): Promise<void> {
    const { name, ttl, lockDelay } = this.#request
    const isFirst = !this.#candidacy.hasFailedDemotion
    this.#repeat?.cancel()
    if (isFirst && reason === 'start') {
      await this.#earlierDemotions.ended()
      await this.#demoter.owe(this.#environment())
    }
    if (this.#term !== undefined && !this.#term.isLost)
      printInBackground(`resigning as the leader of "${name}": ${RESIGNATIONS[reason]}`)
    const [beganMs, safeMs] = [systemClock.nowMs(), lostMarginMs(ttl) + lockDelay]
    const isOk = await this.#demoter.run(reason)
    if (!this.#candidacy.rules.repeatsDemotion) await this.#demoter.cancel()
    if (isOk && !isFirst) printInBackground('--on-lost has succeeded')
    if (isFirst && reason === 'lost' && systemClock.nowMs() - beganMs > safeMs)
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
      this.#request,
      { signals, supervisors: this.#supervisors },
      { limit, dismissal: dismissal.signal },
      (kind) => this.#lose(term, kind),
    ).catch((error: unknown) => {
      const code = reportError(error)
      // Give up, because an upgrade may have removed this version's files, and only a restart finds the new
      // ones.
      if (error instanceof NoSupervisorError) this.#handle({ type: 'gaveUp', code })
      return { code, wasSignalled: error instanceof InterruptedError, how: undefined }
    })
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
