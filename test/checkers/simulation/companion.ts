import { LockkeeperError } from '../../../src/client/errors.js'
import type { Keeper } from '../../../src/client/keeper.js'
import type { Clock } from '../../../src/platform/clock.js'

const LOOK_MS = 200

/** A second session in the process of a client, so that the two are renewed in batches. It holds nothing. */
export class Companion {
  #keeper: Keeper | undefined
  #isOver = false

  constructor(clock: Clock, connect: () => Promise<Keeper>) {
    void this.#keepOpen(clock, connect)
  }

  async close(): Promise<void> {
    this.#isOver = true
    await this.#keeper?.close()
  }

  async #keepOpen(clock: Clock, connect: () => Promise<Keeper>): Promise<void> {
    while (!this.#isOver) {
      if (this.#keeper === undefined || this.#keeper.session.state === 'lost') {
        await this.#keeper?.close()
        this.#keeper = await connect().catch((error: unknown) => {
          if (!(error instanceof LockkeeperError)) throw error
          return undefined
        })
      }
      await new Promise<void>((resolve) => clock.after(LOOK_MS, resolve))
    }
    await this.#keeper?.close()
  }
}
