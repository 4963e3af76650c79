import { CliError, exitCodeOfSignal } from '../exit-codes.js'
import { outlivesTerminal } from './terminal.js'

/** What users and init systems send to end a process. */
export type EndSignal = 'SIGINT' | 'SIGTERM' | 'SIGQUIT' | 'SIGHUP'
const END_SIGNALS: EndSignal[] = ['SIGINT', 'SIGTERM', 'SIGQUIT']
if (!outlivesTerminal) END_SIGNALS.push('SIGHUP')
/** Ctrl-Z, and what a process group gets if one of its processes uses the terminal from the background. */
const STOP_SIGNALS = ['SIGTSTP', 'SIGTTIN', 'SIGTTOU'] as const

/** Calls `handle` for each such signal, which then does not end this process, until the returned function is called. */
export function onEndSignal(handle: (signal: EndSignal) => void): () => void {
  for (const signal of END_SIGNALS) process.on(signal, handle)
  return () => {
    for (const signal of END_SIGNALS) process.off(signal, handle)
  }
}

const stopPreventers = new Set<{ onCtrlZ(): void }>()

/** The terminal can't stop this process until each result is disposed of. Ctrl-Z then calls the first `onCtrlZ`. */
export function preventTerminalStop(onCtrlZ: () => void): Disposable {
  const preventer = { onCtrlZ }
  if (stopPreventers.size === 0) for (const signal of STOP_SIGNALS) process.on(signal, onStopSignal)
  stopPreventers.add(preventer)
  return {
    [Symbol.dispose]() {
      stopPreventers.delete(preventer)
      if (stopPreventers.size === 0) for (const signal of STOP_SIGNALS) process.off(signal, onStopSignal)
    },
  }
}

function onStopSignal(signal: NodeJS.Signals): void {
  const [first] = stopPreventers
  if (signal === 'SIGTSTP') first?.onCtrlZ()
}

/** A signal has ended the wait for `target`, before the command was started. */
export class InterruptedError extends CliError {
  constructor(signal: EndSignal, target: string) {
    super(
      exitCodeOfSignal(signal),
      `interrupted by ${signal} while waiting for ${target}; nothing was started`,
    )
  }
}

/** Passes signals on to a command; until there is one, a signal ends the waiting for `target`. */
export class SignalForwarder {
  hasReceived = false
  readonly #waiting = new AbortController()
  readonly #close: () => void
  #forward: (signal: EndSignal) => void

  constructor(target: string) {
    this.#forward = (signal) => this.#waiting.abort(new InterruptedError(signal, target))
    this.#close = onEndSignal((signal) => {
      this.hasReceived = true
      this.#forward(signal)
    })
  }

  /** Aborted with an `InterruptedError` by a signal that comes before `to` was called. */
  get interrupted(): AbortSignal {
    return this.#waiting.signal
  }

  to(forward: (signal: EndSignal) => void): void {
    this.#forward = forward
  }

  close(): void {
    this.#close()
  }
}
