import type { Keeper } from '../../../src/client/index.js'

/**
 * Workers per client with a lock of their own, and workers per client that compete for a lock with the other clients.
 */
const OWN_NAMES = 2
const CONTENDED_NAMES = 2

/** An acquire or a release of an uncontended lock. */
interface MeasuredRequest {
  readonly sentMs: number
  readonly repliedMs: number
}

/** The load of the clients: each worker acquires and releases its lock, without pause. */
export class Workers {
  readonly #keepers: readonly Keeper[]
  readonly #requests: MeasuredRequest[] = []
  readonly #work: Promise<unknown>
  /** Failed requests and lost locks. Each ends its worker. */
  readonly failures: string[] = []
  #isOver = false

  constructor(keepers: readonly Keeper[]) {
    this.#keepers = keepers
    const each = (count: number): number[] => Array.from({ length: count }, (_, k) => k)
    this.#work = Promise.all(
      keepers.flatMap((keeper, k) => [
        ...each(OWN_NAMES).map((name) => this.#runWorker(keeper, `own/${k}/${name}`, true)),
        ...each(CONTENDED_NAMES).map((name) => this.#runWorker(keeper, `contended/${name}`, false)),
      ]),
    )
  }

  /**
   * Acquires a new lock at each client, now. Resolves with the latencies in ms, in ascending order. Rejects with the
   * reason of `signal`.
   */
  async probe(name: string, signal: AbortSignal): Promise<number[]> {
    const sentMs = performance.now()
    const took = await Promise.all(
      this.#keepers.map(async (keeper, k) => {
        const lock = await keeper.lock(`probe/${name}/${k}`, { signal })
        const tookMs = performance.now() - sentMs
        if ((await lock.release()) === 'lost') this.failures.push(`the probe ${name} was lost`)
        return tookMs
      }),
    )
    return took.sort((a, b) => a - b)
  }

  /** The latencies, in ascending order, of the requests that were in progress at any time in this period. */
  latenciesMs(fromMs: number, untilMs: number): number[] {
    return this.#requests
      .filter(({ sentMs, repliedMs }) => sentMs < untilMs && repliedMs >= fromMs)
      .map(({ sentMs, repliedMs }) => repliedMs - sentMs)
      .sort((a, b) => a - b)
  }

  /** Resolves when all workers have finished their current cycle and the sessions are closed. */
  async stop(): Promise<void> {
    this.#isOver = true
    await this.#work
    await Promise.all(this.#keepers.map((keeper) => keeper.close()))
  }

  async #runWorker(keeper: Keeper, name: string, isOwn: boolean): Promise<void> {
    try {
      while (!this.#isOver) {
        const lock = await this.#timed(isOwn, () => keeper.lock(name))
        const outcome = await this.#timed(isOwn, () => lock.release())
        if (outcome === 'lost') throw new Error('the lock was lost')
      }
    } catch (error) {
      this.failures.push(`${name}: ${String(error)}`)
    }
  }

  async #timed<T>(isMeasured: boolean, request: () => Promise<T>): Promise<T> {
    const sentMs = performance.now()
    const result = await request()
    if (isMeasured) this.#requests.push({ sentMs, repliedMs: performance.now() })
    return result
  }
}
