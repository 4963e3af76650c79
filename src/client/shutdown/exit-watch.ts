import { constants } from 'node:os'
import { setImmediate } from 'node:timers/promises'
import { afterMicrotasks } from '../time/microtasks.js'

export const SIGNALS = ['SIGINT', 'SIGTERM'] as const
/** A process ignores this signal by default. */
const MARKER = 'SIGURG'

/**
 * Runs a last step if the process exits, or gets a signal that would end it. It listens to a signal only while nobody else does, because
 * libraries count the listeners, and end the process only if they are alone.
 */
export class ExitWatch {
  readonly #lastStep: () => void
  #isOver = false

  constructor(lastStep: () => void) {
    this.#lastStep = lastStep
    process.on('exit', this.#onExit)
    // The other listeners of the current signal run first.
    queueMicrotask(() => {
      if (this.#isOver) return
      process.on('removeListener', this.#listenIfAlone)
      this.#listenIfAlone()
    })
  }

  /**
   * Node.js drops a signal whose listener is removed before the event loop delivers it, and the program may just have raised one. Signals are
   * delivered in order, so this removes the listeners when a signal of its own arrives, or else after one turn of the loop.
   */
  async stop(): Promise<void> {
    // A keeper that has closed in the same turn may be about to let its program raise one.
    await afterMicrotasks()
    if (this.#isOver) return
    try {
      process.on(MARKER, this.#removeListeners).kill(process.pid, MARKER)
    } catch {
      // Windows has no such signal, and there a signal that a process raises ends it at once.
    }
    await setImmediate()
    await setImmediate()
    this.#removeListeners()
  }

  readonly #listenIfAlone = (): void => {
    for (const signal of SIGNALS) if (process.listenerCount(signal) === 0) process.on(signal, this.#onSignal)
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    if (process.listenerCount(signal) > 1) return void process.off(signal, this.#onSignal)
    this.#onExit()
    endBy(signal)
  }

  readonly #onExit = (): void => {
    this.#removeListeners()
    this.#lastStep()
  }

  readonly #removeListeners = (): void => {
    this.#isOver = true
    process.off('removeListener', this.#listenIfAlone)
    process.off('exit', this.#onExit)
    process.off(MARKER, this.#removeListeners)
    for (const signal of SIGNALS) process.off(signal, this.#onSignal)
  }
}

export function endBy(signal: NodeJS.Signals): void {
  process.kill(process.pid, signal)
  // The first process of a container ignores signals that it does not handle.
  process.exit(128 + constants.signals[signal])
}
