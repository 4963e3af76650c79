import type { Ports } from '../client/ports.js'
import type { Process } from './simulated/process.js'
import type { TestNodes } from './test-nodes.js'

/**
 * Client timers up to this length count as part of a request, and fire without `advance()`. Renewals are
 * further apart: at least 33 ms.
 */
const PAUSE_MS_MAX = 10

/**
 * The simulated machine of one client, and its faults. Beginning or ending a fault twice has no further
 * effect.
 */
export class ClientHost {
  readonly ports: Ports
  readonly #nodes: TestNodes
  readonly #process: Process
  #frozenAtMs: number | undefined
  #endCut: (() => void) | undefined

  constructor(name: string, nodes: TestNodes) {
    const process = nodes.createProcess(name)
    this.#nodes = nodes
    this.#process = process
    this.ports = {
      clock: {
        ...process.clock,
        // A test's own code cannot be frozen, so during a freeze it sees the time at which the freeze began.
        nowMs: () => this.#frozenAtMs ?? process.clock.nowMs(),
        after: (delayMs, action) => {
          if (delayMs <= PAUSE_MS_MAX) nodes.time.keepRunning(delayMs)
          return process.clock.after(delayMs, action)
        },
      },
      connector: nodes.clients.connector(process),
      random: nodes.random.fork().next,
    }
  }

  get isCutOff(): boolean {
    return this.#endCut !== undefined
  }

  freeze(): void {
    if (this.#frozenAtMs !== undefined) return
    this.#frozenAtMs = this.#process.clock.nowMs()
    this.#process.stop()
  }

  thaw(): void {
    if (this.#frozenAtMs === undefined) return
    this.#frozenAtMs = undefined
    this.#process.continue()
  }

  /** Acts like SIGKILL: the client's timers stop, and its connections are closed. */
  kill(): void {
    this.#process.kill()
    this.#nodes.clients.gone(this.#process.name)
  }

  cutOff(): void {
    this.#endCut ??= this.#nodes.cutOff(this.#process.name)
  }

  reconnect(): void {
    this.#endCut?.()
    this.#endCut = undefined
  }
}
