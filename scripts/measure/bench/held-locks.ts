import type { Keeper, Lock } from '../../../src/client/index.js'
import type { RunCycle } from './load.js'

/** Acquires in progress at the same time while the locks are acquired. */
const ACQUIRES = 2_048

const FEW_LOCKS = 1_000
/** Per session. The limit of the cluster is slightly higher. */
const CLAIMS_MAX = 125_000

/** The number of locks that `held` is compared with: at least one for each worker. Throws unless `held` is more. */
export function fewLocks(held: number, workers: number): number {
  const few = Math.max(FEW_LOCKS, workers)
  if (held <= few) throw new Error(`--held must be more than ${few}, the number that it is compared with`)
  return few
}

export function sessionsFor(locks: number): number {
  return Math.ceil(locks / CLAIMS_MAX)
}

/** Locks that stay held, distributed evenly over the sessions. */
export class HeldLocks {
  readonly #keepers: readonly Keeper[]
  readonly #locks: (Lock | undefined)[] = []

  constructor(keepers: readonly Keeper[]) {
    this.#keepers = keepers
  }

  async growTo(count: number): Promise<void> {
    const acquire = async (): Promise<void> => {
      while (this.#locks.length < count) await this.#acquire(this.#locks.push(undefined) - 1)
    }
    await Promise.all(Array.from({ length: ACQUIRES }, acquire))
  }

  /**
   * Each cycle releases one of the worker's locks and acquires it again, always the one that was changed longest ago: the
   * worst case for a checkpoint. There must be a lock for each worker.
   */
  cycleOf(worker: number, workers: number): RunCycle {
    let index = worker
    return async () => {
      index = index + workers < this.#locks.length ? index + workers : worker
      await this.#locks[index]!.release()
      await this.#acquire(index)
    }
  }

  async #acquire(index: number): Promise<void> {
    this.#locks[index] = await this.#keepers[index % this.#keepers.length]!.lock(`held/${index}`)
  }
}
