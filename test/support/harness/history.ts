import type { Keeper, LockOptions } from '../../../src/client/index.js'

/** One acquire and release of a lock, as its client saw it. Times are of one monotonic clock, in ms. */
export interface Passage {
  /** Identifies the request: unique, and its label in the queue. */
  readonly id: string
  readonly name: string
  /** `lock()` was called. */
  readonly askedMs: number
  /** By then another client had seen it in the queue. */
  queuedMs?: number
  /** `lock()` returned a handle with this token. */
  grantedMs?: number
  token?: number
  /** The handle is no longer held: `release()` was called, or it was lost. */
  endedMs?: number
  /** The release was acknowledged. Otherwise the lock became free at some time after `endedMs`, if ever. */
  freedMs?: number
  /** The error, if any. */
  failure?: string
}

/** Records all passages. */
export class History {
  readonly #passages: Passage[] = []
  readonly #byId = new Map<string, Passage>()

  get passages(): readonly Passage[] {
    return this.#passages
  }

  /** Passages with an error that a client must not get. */
  get failures(): readonly Passage[] {
    return this.#passages.filter(({ failure }) => failure !== undefined)
  }

  /** Acquires the lock, does `work` under it, and releases it, recording each step. Never rejects. */
  async pass(
    keeper: Keeper,
    name: string,
    work: (passage: Passage) => Promise<void>,
    options: LockOptions = {},
  ): Promise<Passage> {
    const id = `${this.#passages.length + 1}`
    const passage: Passage = { id, name, askedMs: performance.now() }
    this.#passages.push(passage)
    this.#byId.set(id, passage)
    try {
      const lock = await keeper.lock(name, { ...options, label: id, ifAvailable: false })
      passage.grantedMs = performance.now()
      passage.token = lock.token
      lock.signal.addEventListener('abort', () => {
        passage.endedMs ??= performance.now()
      })
      await work(passage)
      passage.endedMs ??= performance.now()
      const outcome = await lock.release()
      if (outcome === 'released') passage.freedMs = performance.now()
      else passage.failure = 'the lock was lost'
    } catch (error) {
      passage.failure = String(error)
    }
    return passage
  }

  /** Records which requests are seen waiting in the queues. */
  async watchQueues(watcher: Keeper, prefix: string): Promise<void> {
    for await (const { waiters } of watcher.list(prefix)) {
      for (const { label } of waiters) {
        const passage = this.#byId.get(label)
        if (passage !== undefined) passage.queuedMs ??= performance.now()
      }
    }
  }
}
