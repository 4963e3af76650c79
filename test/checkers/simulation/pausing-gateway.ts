import type { SwapRequest } from '../../../src/protocol/key-calls.js'
import type { UnaryMethod } from '../../../src/protocol/methods.js'
import type { CallerParts } from './caller.js'

/** It is much shorter than in production, so that stopped nodes and slow links exceed it. */
const WRITE_MS = 600
const PAUSE_MS = 1_500
const SWAPS_PER_PAUSE = 40

/** Gives each swap a deadline, as a gateway does, and is sometimes paused before it passes the swap on. */
export class PausingGateway {
  readonly #parts: CallerParts
  #swaps = 0

  constructor(parts: CallerParts) {
    this.#parts = parts
  }

  async call(address: string, method: UnaryMethod, request: object, timeoutMs: number): Promise<unknown> {
    const { network, process, log } = this.#parts
    const clock = network.clockAt(address)
    if (method !== 'swap' || clock === undefined || log.level < 5)
      return await network.call(process, address, method, request, timeoutMs)
    const timed = { ...(request as SwapRequest), deadlineMs: clock.nowMs() + WRITE_MS }
    // The model knows only the logged time, so it counts from the deadline. A restarted node has another clock.
    process.clock.after(WRITE_MS * 1.02, () => {
      const notAfter = log.at + WRITE_MS
      log.isSwapLate.set(timed.label, () => log.at > notAfter && network.clockAt(address) === clock)
    })
    if (++this.#swaps % SWAPS_PER_PAUSE === 0)
      await new Promise<void>((resolve) => process.clock.after(PAUSE_MS, resolve))
    return await network.call(process, address, method, timed, timeoutMs)
  }
}
