import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../support/harness/eventually.js'
import { CAPACITY, type ChaosLibrary, type ChaosMode, TTL_MS } from './libraries.js'
import { OnceLedger } from './once-ledger.js'

export const PROGRESS_MS_MAX = 120_000
const NAMES = ['chaos/a', 'chaos/b', 'chaos/c']
const SEMAPHORE = 'chaos/semaphore'
/** The judge sees a lock as a semaphore with more permits than there are readers. A writer takes them all. */
const LOCK_CAPACITY = 1_000
/** Members with this value fill the log. */
const BALLAST = 'x'.repeat(4_000)
const STEP_MS = 100
const LONG_STEPS = (2 * TTL_MS) / STEP_MS
/** This share of the holds lasts for two TTLs, so that holders have to notice their losses. */
const LONG_SHARE = 0.02

/** One grant, as its client saw it, in microseconds of one clock. It began between `asked` and `granted`, and ended between `held` and `freed`. */
export interface RecordedHold {
  readonly worker: number
  readonly library: string
  readonly name: string
  readonly token: number
  readonly isRevision?: boolean
  readonly permits: number
  readonly capacity: number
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
  readonly ledger: OnceLedger
  readonly #running: Promise<void>[]
  #isStopping = false

  constructor(
    readonly libraries: readonly ChaosLibrary[],
    readonly random: () => number,
  ) {
    this.ledger = new OnceLedger(random)
    const ours = libraries.filter(({ isOurs }) => isOurs)
    this.#running = [
      ...libraries.map((library) => this.#repeat(library, () => this.#holdAny(library))),
      ...ours.map((library) => this.#repeat(library, () => this.ledger.call(library.driver!))),
      ...ours.map((library) => this.#repeat(library, () => this.#fillLog(library))),
    ]
  }

  /** Whether each library has held each name since the history had this length. */
  haveAllHeldSince(length: number): boolean {
    // A hold that its client never relied on can overlap with no other, so it would prove nothing.
    const reliedOn = this.holds.slice(length).filter(({ held, granted }) => held > granted)
    return (
      new Set(reliedOn.map(({ library, name }) => library + name)).size ===
      this.libraries.length * NAMES.length + this.libraries.filter(({ isOurs }) => isOurs).length
    )
  }

  /** Lets each library hold a name of its own for two TTLs, and rejects if one of them loses it. */
  async holdUndisturbed(): Promise<void> {
    const holding = this.libraries.map(async ({ name, acquire }) => {
      const { isHeld, release } = await eventually(`${name} takes a free name`, PROGRESS_MS_MAX, () =>
        acquire(`chaos/calm/${name}`, 'exclusive').catch(() => undefined),
      )
      for (let step = 0; step < LONG_STEPS; step++) {
        await sleep(STEP_MS)
        assert.ok(await isHeld(), `${name} has lost its lock without a fault`)
      }
      await release()
    })
    await Promise.all(holding)
  }

  /** The clients stay connected, so a claim that one of them has forgotten stays too. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#running)
  }

  async #repeat(library: ChaosLibrary, step: () => Promise<void>): Promise<void> {
    while (!this.#isStopping) {
      await step().catch((error) => this.errors.set(library.name, String(error)))
      await sleep(this.random() * 3 * STEP_MS)
    }
  }

  async #fillLog({ driver }: ChaosLibrary): Promise<void> {
    const token = await driver!.call('join', { name: 'chaos/ballast', value: BALLAST })
    await sleep(STEP_MS)
    await driver!.call('release', { token })
  }

  #holdAny(library: ChaosLibrary): Promise<void> {
    const share = library.isOurs ? this.random() : 1
    if (share < 0.4) return this.#hold(library, SEMAPHORE, share < 0.1 ? 1 : 2)
    return this.#hold(
      library,
      NAMES[Math.floor(this.random() * NAMES.length)]!,
      share < 0.7 ? 'shared' : 'exclusive',
    )
  }

  async #hold(library: ChaosLibrary, name: string, mode: ChaosMode): Promise<void> {
    const asked = now()
    const { token, isRevision, isHeld, release } = await library.acquire(name, mode)
    const worker = this.libraries.indexOf(library)
    const hold = {
      worker,
      library: library.name,
      name,
      token,
      isRevision,
      permits: { exclusive: LOCK_CAPACITY, shared: 1 }[mode] ?? mode,
      capacity: typeof mode === 'number' ? CAPACITY : LOCK_CAPACITY,
      asked,
      granted: now(),
      held: asked,
      freed: Number.MAX_SAFE_INTEGER,
    }
    this.holds.push(hold)
    for (let steps = this.random() < LONG_SHARE ? LONG_STEPS : 1; steps > 0; steps--) {
      await sleep(STEP_MS)
      const beforeQuestion = now()
      if (!(await isHeld())) break
      hold.held = beforeQuestion
    }
    await release()
    hold.freed = now()
  }
}
