import { setTimeout as sleep } from 'node:timers/promises'
import { type ChaosLibrary, TTL_MS } from './libraries.js'

const NAMES = ['chaos/a', 'chaos/b', 'chaos/c']
const STEP_MS = 100
/** This share of the holds lasts for two TTLs, so that holders have to notice their losses. */
const LONG_SHARE = 0.02

/** One grant, as its client saw it, in microseconds of one clock. It began between `asked` and `granted`, and ended between `held` and `freed`. */
export interface RecordedHold {
  readonly worker: number
  readonly library: string
  readonly name: string
  readonly token: number
  readonly asked: number
  readonly granted: number
  /** The last moment at which the client was entitled to rely on the lock. */
  held: number
  /** When its release returned. If that failed, the lock may end at any later time. */
  freed: number
}

const now = (): number => Math.round(performance.now() * 1_000)

/** Each library takes the same few names again and again. */
export class ChaosWorkers {
  readonly holds: RecordedHold[] = []
  /** The last error of each library, to explain why it makes no progress. */
  readonly errors = new Map<string, string>()
  readonly #running: Promise<void>[]
  #isStopping = false

  constructor(
    readonly libraries: readonly ChaosLibrary[],
    readonly random: () => number,
  ) {
    this.#running = libraries.map((library) => this.#work(library))
  }

  /** Whether each library has held each name since the history had this length. */
  haveAllHeldSince(length: number): boolean {
    // A hold that its client never relied on can overlap with no other, so it would prove nothing.
    const reliedOn = this.holds.slice(length).filter(({ held, granted }) => held > granted)
    return (
      new Set(reliedOn.map(({ library, name }) => library + name)).size ===
      this.libraries.length * NAMES.length
    )
  }

  /** The clients stay connected, so a claim that one of them has forgotten stays too. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#running)
  }

  async #work(library: ChaosLibrary): Promise<void> {
    while (!this.#isStopping) {
      const name = NAMES[Math.floor(this.random() * NAMES.length)]!
      await this.#hold(library, name).catch((error) => this.errors.set(library.name, String(error)))
      await sleep(this.random() * 3 * STEP_MS)
    }
  }

  async #hold(library: ChaosLibrary, name: string): Promise<void> {
    const asked = now()
    const { token, isHeld, release } = await library.acquire(name)
    const worker = this.libraries.indexOf(library)
    const hold = {
      worker,
      library: library.name,
      name,
      token,
      asked,
      granted: now(),
      held: asked,
      freed: Number.MAX_SAFE_INTEGER,
    }
    this.holds.push(hold)
    for (let steps = this.random() < LONG_SHARE ? (2 * TTL_MS) / STEP_MS : 1; steps > 0; steps--) {
      await sleep(STEP_MS)
      const beforeQuestion = now()
      if (!(await isHeld())) break
      hold.held = beforeQuestion
    }
    await release()
    hold.freed = now()
  }
}
