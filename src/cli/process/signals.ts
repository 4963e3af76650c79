import { CliError, exitCodeOfSignal } from '../exit-codes.js'
import { outlivesTerminal } from './terminal.js'

/** What users and init systems send to end a process. */
export type EndSignal = 'SIGINT' | 'SIGTERM' | 'SIGQUIT' | 'SIGHUP'
const END_SIGNALS: EndSignal[] = ['SIGINT', 'SIGTERM', 'SIGQUIT']
if (!outlivesTerminal) END_SIGNALS.push('SIGHUP')
/** The signals that stop a process: Ctrl-Z, and terminal access from the background. */
const STOP_SIGNALS = ['SIGTSTP', 'SIGTTIN', 'SIGTTOU'] as const

/** Calls `handle` for each `EndSignal` instead of exiting, until the returned function is called. */
export function onEndSignal(handle: (signal: EndSignal) => void): () => void {
  for (const signal of END_SIGNALS) process.on(signal, handle)
  return () => {
    for (const signal of END_SIGNALS) process.off(signal, handle)
  }
}

const stopPreventers = new Set<{ onCtrlZ(): void }>()

/**
 * Keeps the terminal from stopping this process until the result is disposed of. With several callers, Ctrl-Z
 * calls only the oldest `onCtrlZ`.
 */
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

/** Forwards signals to a command. Before the command starts, a signal interrupts the wait for `target`. */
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

  /** Aborts with an `InterruptedError` if a signal arrives before `to` is called. */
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
