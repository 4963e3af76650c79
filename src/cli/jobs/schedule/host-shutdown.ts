/**
 * Receives the signals of `lockkeeper schedule`, and decides when its runs get them.
 *
 *     serving ── SIGTERM or SIGHUP, with --finish ──▶ finishing ── timeout, or another signal ──▶ stopping
 *     serving ── any other signal to stop ──────────▶ stopping
 *
 * Only a serving host starts runs. Runs get no signal while the host is finishing, and every signal once it
 * is stopping.
 */
import { quote } from '../../../client/errors.js'
import { durationText } from '../../../client/time/durations.js'
import { systemClock, type Timer } from '../../../platform/clock.js'
import type { EndSignal, SignalForwarder } from '../../process/signals.js'
import { QUIET_MS } from '../lifecycle.js'

type HostPhase =
  | { readonly type: 'serving' | 'stopping' }
  | { readonly type: 'finishing'; readonly sinceMs: number; readonly timer: Timer }

/** The signal forwarder of one run, for `runWhileHeld`. */
export type RunSignals = Pick<SignalForwarder, 'to' | 'interrupted' | 'hasReceived'> & Disposable

export class HostShutdown implements Disposable {
  readonly #finishMs: number
  readonly #print: (message: string) => void
  readonly #offers = new AbortController()
  readonly #runs = new Set<{ readonly name: string; forward(signal: EndSignal): void }>()
  readonly #interrupted: AbortSignal
  #phase: HostPhase = { type: 'serving' }

  constructor(signals: SignalForwarder, finishMs: number, print: (message: string) => void) {
    this.#finishMs = finishMs
    this.#print = print
    this.#interrupted = signals.interrupted
    signals.to((signal) => this.#onSignal(signal))
    if (signals.hasReceived) this.endOffers()
  }

  get offersEnded(): AbortSignal {
    return this.#offers.signal
  }

  endOffers(): void {
    this.#offers.abort()
  }

  /** Registers a run, which counts as in progress until the result is disposed of. */
  beginRun(name: string): RunSignals {
    let receiver: ((signal: EndSignal) => void) | undefined
    const signals = {
      hasReceived: false,
      interrupted: this.#interrupted,
      to: (forward: (signal: EndSignal) => void): void => {
        receiver = forward
      },
      [Symbol.dispose]: () => void this.#runs.delete(run),
    }
    const run = {
      name,
      forward(signal: EndSignal): void {
        signals.hasReceived = true
        receiver?.(signal)
      },
    }
    this.#runs.add(run)
    return signals
  }

  [Symbol.dispose](): void {
    this.#enter({ type: 'stopping' })
  }

  #onSignal(signal: EndSignal): void {
    const phase = this.#phase
    const isFromKeyboard = signal === 'SIGINT' || signal === 'SIGQUIT'
    this.endOffers()
    if (isFromKeyboard || this.#finishMs === 0 || phase.type === 'stopping') this.#stop(signal)
    else if (phase.type !== 'finishing') this.#finish()
    // Ignore an immediate repeat, because `timeout` and npm can deliver one signal twice.
    else if (systemClock.nowMs() - phase.sinceMs >= QUIET_MS) this.#stop(signal)
  }

  #finish(): void {
    const timer = systemClock.after(this.#finishMs, () => this.#stop('SIGTERM'))
    this.#enter({ type: 'finishing', sinceMs: systemClock.nowMs(), timer })
    if (this.#runs.size > 0)
      this.#print(
        `no further run begins here. Waiting up to ${durationText(this.#finishMs)} for ${this.#names} to finish; another signal ends that wait`,
      )
  }

  #stop(signal: EndSignal): void {
    if (this.#phase.type === 'finishing' && this.#runs.size > 0)
      this.#print(`sending ${signal} to ${this.#names}`)
    this.#enter({ type: 'stopping' })
    for (const run of this.#runs) run.forward(signal)
  }

  #enter(phase: HostPhase): void {
    if (this.#phase.type === 'finishing') this.#phase.timer.cancel()
    this.#phase = phase
  }

  get #names(): string {
    return [...this.#runs].map(({ name }) => quote([name])).join(', ')
  }
}
