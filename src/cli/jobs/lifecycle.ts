/**
 * Decides which process of a job gets which signal, and when the job is over. It has no clock and touches no
 * process.
 *
 *     running ── the main process ends by itself ───▶ lingering ── two seconds, or a minute ──▶ terminating
 *     running ── it ends after a request to stop ───▶ draining ── a further signal, or the user's limit ──▶ killing
 *     running or draining ── the maximum hold ──────▶ terminating
 *     any phase ── the lock is lost ────────────────▶ terminating ── the grace period ──▶ killing
 *
 * Each phase after `running` leads to `ended` as soon as no process is left.
 */
import { exitCodeOfSignal } from '../exit-codes.js'
import { missedByTerminal, orphansIn, withoutDaemons } from './reach.js'
import type { JobEvent, JobProcess, JobState, SignalOrder } from './state.js'

/** How long background processes may run after the command has exited by itself. */
export const LINGER_MS = 2_000
/**
 * How long background processes may run after a successful command. Without a limit, a forgotten tunnel would
 * keep the lock forever.
 */
export const BACKGROUND_MS = 60_000
/**
 * A command that exits this soon after a signal counts as stopped by it. A later exit may be unrelated,
 * because servers survive SIGHUP and prompts survive Ctrl-C.
 */
const REACTION_MS = 10_000
/**
 * A signal repeated within this time is a duplicate, because `timeout` signals both its child and its group.
 */
const DUPLICATE_MS = 100
/**
 * For this long after a stop signal, a second one does not escalate, and remaining processes are not
 * reported.
 */
export const QUIET_MS = 500
/** The delay before reporting the processes that a stop signal did not reach. */
const MISSED_MS = 3_000
/** The time that a job has to stop when its wrapper gives up the lock, unless `--kill-after` is set. */
const DISMISSED_MS = 10_000
/**
 * How long to wait after SIGKILL. A process that survives it belongs to another user, or hangs in the kernel.
 */
const KILL_MS = 2_000
const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGTERM']
const STEP_KILLED_CODES = [exitCodeOfSignal('SIGKILL'), exitCodeOfSignal('SIGTERM')]

/**
 * Returns the next state and the signals to send. Calls `list` at most once, and not while the job runs
 * undisturbed.
 */
export function advance(
  state: JobState,
  event: JobEvent,
  nowMs: number,
  list: () => readonly JobProcess[],
): { readonly state: JobState; readonly signals: readonly SignalOrder[] } {
  const step = new JobStep(structuredClone(state), nowMs, list)
  if (state.phase !== 'ended') step.handle(event)
  return step
}

class JobStep {
  readonly signals: SignalOrder[] = []
  #listed: readonly JobProcess[] | undefined

  constructor(
    readonly state: JobState,
    readonly nowMs: number,
    readonly list: () => readonly JobProcess[],
  ) {}

  handle(event: JobEvent): void {
    const { state } = this
    switch (event.type) {
      case 'started':
        state.leader = event.leader
        if (state.phase === 'killing') this.#enter('killing', KILL_MS)
        break
      case 'renewed':
        state.lostAtMs = event.lostAtMs
        break
      case 'limited':
        state.overdueAtMs = event.overdueAtMs
        break
      case 'dismissed':
        this.#dismiss()
        break
      case 'signal':
        this.#onSignal(event.signal)
        break
      case 'terminal':
        this.#onTerminalSignal(event.signal)
        break
      case 'exited':
        state.hasExited = true
        if (state.phase === 'running') this.#onExit(event.code, event.signal)
        break
      case 'abandoned':
        state.isAbandoned = true
        // Kill the helper shell that lent the job the terminal. When the job ends, that shell would take the
        // terminal from the user's shell.
        if (state.leader?.shell !== undefined && !state.hasExited)
          this.signals.push([state.leader.shell, 'SIGKILL'])
        this.#lose()
        break
      case 'lost':
        this.#lose()
        break
      case 'tick':
        this.#onTick()
    }
  }

  #onSignal(signal: NodeJS.Signals): void {
    const { state, nowMs } = this
    const { phase, leader, lastSignal } = state
    if (leader === undefined || phase === 'terminating' || phase === 'killing') return
    if (!endsJobs(signal)) {
      if (phase === 'running') this.signals.push([leader.pid, signal])
      return
    }
    const sinceMs = nowMs - (lastSignal?.atMs ?? -Infinity)
    if (phase === 'draining') {
      if (sinceMs >= QUIET_MS) this.#cutShort()
      return
    }
    if (signal === lastSignal?.signal && sinceMs < DUPLICATE_MS) return
    state.lastSignal = { signal, atMs: nowMs }
    if (signal !== 'SIGHUP' && this.#isRepeated) this.#insist(this.#reachable, signal)
    else this.#send(state.signalsAll ? this.#reachable : this.#group, signal)
    if (signal !== 'SIGHUP' && state.stop === undefined) {
      state.stop = state.lastSignal
      delete state.missed
    }
    if (phase !== 'lingering') return
    if (state.backgroundUntilMs !== undefined && this.#hasBackgroundWork) state.isIncomplete = true
    delete state.awaited
    this.#drain()
  }

  /**
   * Sends a repeated stop signal. Processes that ignore it (as background jobs ignore SIGINT) get SIGTERM,
   * unless the main process is one of them.
   */
  #insist(targets: readonly JobProcess[], signal: NodeJS.Signals): void {
    const main = this.#all.find(({ pid }) => pid === this.state.leader?.pid)
    const deaf = this.#reachable.filter(({ ignored }) => ignored.includes(signal))
    this.#send(targets, signal)
    if (main === undefined || !deaf.includes(main)) this.#send(deaf, 'SIGTERM')
  }

  #onTerminalSignal(signal: NodeJS.Signals): void {
    const { state, nowMs } = this
    this.#record(this.#group, signal)
    state.lastSignal = { signal, atMs: nowMs }
    if (signal === 'SIGHUP' || state.phase !== 'running') return
    if (state.stop !== undefined) {
      const others = this.#reachable.filter(({ group }) => group !== state.leader?.pid)
      if (this.#isRepeated) this.#insist(others, signal)
      return
    }
    if (state.signalsAll || this.#isRepeated)
      for (const each of this.#missedByTerminal) this.#sendOrTerminate(each, signal)
    if (this.#interruptedAtMs !== undefined) return
    // Leave out processes in a new session, which do not expect Ctrl-C.
    const missed = this.#missedByTerminal.filter(({ hasLeftSession }) => !hasLeftSession)
    state.interrupt = { atMs: nowMs, missed: missed.map(({ id }) => id) }
    delete state.missed
  }

  #dismiss(): void {
    const { state, nowMs } = this
    state.dismissedUntilMs ??= nowMs + DISMISSED_MS
    if (state.phase !== 'running' || state.stop !== undefined) return
    this.#send(state.signalsAll ? this.#reachable : this.#group, 'SIGTERM')
    state.stop = { signal: 'SIGTERM', atMs: nowMs }
    delete state.lastSignal
  }

  get #isRepeated(): boolean {
    const firstAtMs = Math.min(this.state.stop?.atMs ?? Infinity, this.#interruptedAtMs ?? Infinity)
    return this.nowMs - firstAtMs >= QUIET_MS
  }

  /** The time of the earlier Ctrl-C, if that is recent or a process that it did not reach still runs. */
  get #interruptedAtMs(): number | undefined {
    const { interrupt } = this.state
    if (interrupt === undefined) return undefined
    const counts = this.nowMs - interrupt.atMs < REACTION_MS || this.#missedByInterrupt.length > 0
    return counts ? interrupt.atMs : undefined
  }

  #onExit(code: number, signal: NodeJS.Signals | null): void {
    const { state } = this
    const { lastSignal: last } = state
    const hasReacted =
      last !== undefined && (this.nowMs - last.atMs < REACTION_MS || code === exitCodeOfSignal(last.signal))
    state.wasSignalled = hasReacted
    if (state.stop !== undefined || hasReacted || (signal !== null && endsJobs(signal))) this.#drain()
    else if (signal === 'SIGKILL') {
      // End the remaining processes rather than wait: nobody asked the job to stop, so nobody would send a
      // second signal to end the wait.
      state.how = 'killed'
      this.#endLeftovers()
    } else if (state.leavesRunning) state.phase = 'ended'
    else {
      if (STEP_KILLED_CODES.includes(code)) state.how = 'stepKilled'
      if (code === 0 && state.awaitsBackground) state.backgroundUntilMs = this.nowMs + BACKGROUND_MS
      this.#enter('lingering', LINGER_MS)
    }
  }

  #onTick(): void {
    const { state, nowMs } = this
    if (nowMs >= state.lostAtMs) this.#lose()
    const isAtWork =
      state.phase === 'running' ||
      state.phase === 'draining' ||
      (state.phase === 'lingering' && state.awaited !== undefined)
    if (isAtWork && state.leader !== undefined && nowMs >= (state.overdueAtMs ?? Infinity)) {
      state.how = 'overdue'
      this.#terminate(state.graceMs)
    }
    const { stop, killAfterMs, dismissedUntilMs = Infinity } = state
    const limitMs = killAfterMs === undefined ? dismissedUntilMs : (stop?.atMs ?? Infinity) + killAfterMs
    if (nowMs >= limitMs && state.phase !== 'killing') this.#cutShort()
    if (state.phase === 'running') return this.#noteMissed()
    if (this.#remaining.length === 0) this.#end()
    else if (nowMs >= state.untilMs) this.#onPhaseTimeout()
    if (state.phase === 'lingering') this.#endLoneSleeps()
    if (state.phase === 'draining') this.#signalOrphans()
    // Repeat SIGKILL on every tick, for processes that started between the listing and the signal.
    if (state.phase === 'killing') this.#send(this.#remaining, 'SIGKILL')
  }

  #noteMissed(): void {
    const { state } = this
    const askedAtMs = state.stop?.atMs ?? state.interrupt?.atMs ?? Infinity
    if (state.missed !== undefined || this.nowMs < askedAtMs + MISSED_MS) return
    const { stop, received, leader } = state
    // In the main process's group, report only processes that ignore the signal. The others may be clean-up
    // commands that started later.
    const others =
      stop === undefined
        ? this.#missedByInterrupt
        : this.#reachable.filter(
            ({ group, ignored }) => group !== leader?.pid || ignored.includes(stop.signal),
          )
    state.missed = labelsOf(others.filter(({ id }) => !(id in received)))
  }

  #onPhaseTimeout(): void {
    const { state } = this
    if (state.phase === 'lingering') this.#onLingered()
    else if (state.phase === 'draining') state.awaited ??= labelsOf(this.#remaining)
    else if (state.phase === 'terminating') this.#enter('killing', KILL_MS)
    else this.#end()
  }

  #onLingered(): void {
    const { state, nowMs } = this
    const { backgroundUntilMs } = state
    if (backgroundUntilMs !== undefined && nowMs < backgroundUntilMs) {
      state.awaited = labelsOf(this.#remaining)
      state.untilMs = backgroundUntilMs
      return
    }
    if (backgroundUntilMs !== undefined && this.#hasBackgroundWork) state.isIncomplete = true
    this.#endLeftovers()
  }

  /**
   * Kills `sleep` processes if nothing else is left of the main group, as after stopping a watchdog.
   * Signalling each pid spares any process that the listing missed.
   */
  #endLoneSleeps(): void {
    if (this.state.backgroundUntilMs === undefined || this.#hasBackgroundWork) return
    for (const { pid } of this.#group) this.signals.push([pid, 'SIGKILL'])
  }

  /**
   * True if the main group has a process other than `sleep`. For `sleep 5; work`, the waiting shell is such a
   * process.
   */
  get #hasBackgroundWork(): boolean {
    return this.#group.some(({ isSleep }) => !isSleep)
  }

  #drain(): void {
    this.state.how = 'stopped'
    this.state.stop ??= { signal: 'SIGTERM', atMs: this.nowMs }
    this.#enter('draining', QUIET_MS)
  }

  #signalOrphans(): void {
    const { received, stop } = this.state
    for (const each of orphansIn(this.#all, received)) this.#sendOrTerminate(each, stop!.signal)
  }

  #cutShort(): void {
    if (this.state.how === 'exited' || this.state.how === 'stepKilled') this.state.how = 'stopped'
    this.state.cutOff = labelsOf(this.#remaining)
    this.#enter('killing', KILL_MS)
  }

  #endLeftovers(): void {
    this.state.cutOff = labelsOf(this.#remaining)
    this.#terminate(this.state.graceMs)
  }

  #lose(): void {
    const { state } = this
    if (state.how === 'lost') return
    state.how = 'lost'
    const overdueMs = Math.max(0, this.nowMs - state.lostAtMs)
    this.#terminate(state.graceMs - overdueMs)
  }

  #terminate(graceMs: number): void {
    const { received } = this.state
    const due = this.#remaining.filter(({ id, isNested }) => !isNested && received[id] !== 'SIGTERM')
    this.#send(due, 'SIGTERM')
    this.#enter('terminating', graceMs)
  }

  #end(): void {
    const { state } = this
    // Don't end a job that has not started: a wrapper that froze just before the start will still run the
    // command.
    if (state.leader === undefined && !state.isAbandoned) return
    state.survivors = labelsOf(this.#remaining)
    state.spared = labelsOf(this.#spared)
    state.phase = 'ended'
  }

  #enter(phase: JobState['phase'], forMs: number): void {
    this.state.phase = phase
    this.state.untilMs = this.nowMs + forMs
  }

  #sendOrTerminate(target: JobProcess, signal: NodeJS.Signals): void {
    this.#send([target], target.ignored.includes(signal) ? 'SIGTERM' : signal)
  }

  /**
   * Signals the main group as a whole if all its members are targets, so that no process escapes by forking.
   */
  #send(targets: readonly JobProcess[], signal: NodeJS.Signals): void {
    const group = this.#group
    const isWhole = group.length > 0 && group.every((each) => targets.includes(each))
    if (isWhole) this.signals.push([-group[0]!.group, signal])
    for (const each of targets) if (!(isWhole && group.includes(each))) this.signals.push([each.pid, signal])
    this.#record(targets, signal)
  }

  /**
   * Records which processes were asked to stop. Those that ignore the signal, as a shell's background jobs
   * ignore SIGINT, still need SIGTERM.
   */
  #record(targets: readonly JobProcess[], signal: NodeJS.Signals): void {
    if (!STOP_SIGNALS.includes(signal)) return
    for (const { id, ignored } of targets) {
      if (signal === 'SIGTERM') this.state.received[id] = signal
      else if (!ignored.includes(signal)) this.state.received[id] ??= signal
    }
  }

  get #all(): readonly JobProcess[] {
    this.#listed ??= this.list()
    return this.#listed
  }

  get #group(): readonly JobProcess[] {
    return this.#all.filter(({ group }) => group === this.state.leader?.pid)
  }

  /**
   * The processes to signal directly. Nested `lockkeeper` jobs are excluded, because their own wrapper
   * forwards signals.
   */
  get #reachable(): readonly JobProcess[] {
    return this.#all.filter(({ isNested, group }) => !isNested || group === this.state.leader?.pid)
  }

  get #missedByTerminal(): readonly JobProcess[] {
    return this.state.leader === undefined ? [] : missedByTerminal(this.#all, this.state.leader.pid)
  }

  get #missedByInterrupt(): readonly JobProcess[] {
    return this.#all.filter(({ id }) => this.state.interrupt?.missed.includes(id))
  }

  /** The processes that must end before the lock is released. */
  get #remaining(): readonly JobProcess[] {
    const { how } = this.state
    if (how === 'exited') return this.#group
    return how === 'stepKilled' ? withoutDaemons(this.#all) : this.#all
  }

  /**
   * The surviving daemons to warn about. Empty after a normal exit, when daemons are expected to keep
   * running.
   */
  get #spared(): readonly JobProcess[] {
    const remaining = this.#remaining
    return this.state.how === 'stepKilled' ? this.#all.filter((each) => !remaining.includes(each)) : []
  }
}

function endsJobs(signal: NodeJS.Signals): boolean {
  return signal === 'SIGHUP' || STOP_SIGNALS.includes(signal)
}

function labelsOf(processes: readonly JobProcess[]): string[] {
  return processes.map(({ label }) => label)
}
