import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import { inspect, isDeepStrictEqual } from 'node:util'
import type { Lock } from '../client/primitives/locks/lock.js'
import { NotFencedError, TestClusterError } from './errors.js'
import { describePoint, type FencedWork, PausedWork, type Point } from './paused-work.js'
import { ChangingParts } from './resource-parts.js'
import type { TestCluster } from './test-cluster.js'
import { testCluster } from './virtual-cluster.js'

/** The resource that is to refuse late writes. */
export interface GuardedResource {
  /** Returns, or resolves with, what the work changes: anything that `structuredClone` can copy. */
  readonly read: () => unknown
  /** The name of the lock. 'fenced' by default. */
  readonly name?: string
}

/** Taken now: the fake timers of test runners replace them later. */
const { setTimeout, clearTimeout } = timers
const realNow = performance.now.bind(performance)

/** A holder that takes this long, plus ten times its usual time, waits for a row that the other one has locked. */
const BLOCKED_MS = 250
/** A value can be the same by chance. A lost update shows each time. */
const CONFIRMATIONS = 3

/**
 * Checks that a late write is refused, or else is seen by the next holder. It freezes a holder until its session has expired, and then lets it
 * continue, unaware of its loss: after two later holders have done the work, and at each point of the next holder's work. The points are the
 * start of the work, each use of a guard with the lock, and each freeze point; the holder is frozen at each of them. Tokens begin at 1, so the
 * resource must not remember those of another test.
 *
 * Rejects with a `NotFencedError` if a late write changes the resource after a later holder, or is overwritten by it; with a `TestClusterError`
 * if the write of a rightful holder changes nothing, because that proves nothing; and with what the work of a rightful holder throws. The late
 * holder may throw anything.
 */
export async function provesFenced(work: FencedWork, guarded: GuardedResource): Promise<void> {
  if (typeof work !== 'function' || typeof guarded?.read !== 'function')
    throw new TestClusterError(
      'give the write, and a way to see its effect: provesFenced((lock) => …, { read: () => … })',
    )
  await using cluster = await testCluster({ nodes: 1 })
  const trial = new FencingTrial(cluster, work, guarded)
  const points = await trial.writeInTime()
  for (const frozen of points) await trial.writeLate(frozen)
  // A next holder that has not begun has read nothing.
  for (const frozen of points) for (const next of points.slice(1)) await trial.writeDuring(frozen, next)
  // Otherwise the last late write may have had no effect only because there was nothing left to change.
  await trial.writeInTime()
}

class FencingTrial {
  readonly #parts = new ChangingParts()
  #usualMs = Number.POSITIVE_INFINITY

  constructor(
    readonly cluster: TestCluster,
    readonly work: FencedWork,
    readonly guarded: GuardedResource,
  ) {}

  /** Resolves with the points that the work has passed. */
  async writeInTime(): Promise<Point[]> {
    await using lock = await this.#lock()
    const before = await this.#read()
    const beganMs = realNow()
    const { ended, passed } = new PausedWork(this.work, lock)
    await ended
    this.#usualMs = Math.min(this.#usualMs, realNow() - beganMs)
    const after = await this.#read()
    this.#parts.learn(before, after)
    if (!isDeepStrictEqual(after, before)) return passed
    throw new TestClusterError(
      `read() returns ${inspect(before)} before and after the work of a rightful holder (token ${lock.token}), so a late write could not be seen. Make each call change the resource, and clear the tokens that it has from other tests`,
    )
  }

  /** The late holder continues after the next holders have ended. */
  async writeLate(frozen: Point): Promise<void> {
    await using late = await this.#freezeAt(frozen)
    if (late === undefined) return
    // Twice: a late holder that has read the same state as the next one also writes the same value, which would look like no write.
    await this.writeInTime()
    await this.writeInTime()
    const expected = await this.#read()
    await late.finish()
    const actual = await this.#read()
    if (isDeepStrictEqual(actual, expected)) return
    throw new NotFencedError(
      `a late write went through: a holder that was frozen ${describePoint(frozen)} changed the resource from ${inspect(expected)} to ${inspect(actual)} after the next holder had written. Let the resource check lock.token atomically with the write; lockkeeper/guards does that`,
    )
  }

  /** The late holder continues while the next holder is at `next`. Its write may go through, but then it must last. */
  async writeDuring(frozen: Point, next: Point): Promise<void> {
    let states: unknown[] | undefined
    for (let round = 0; round < CONFIRMATIONS; round++) {
      states = await this.#interleave(frozen, next)
      if (states === undefined || !this.#parts.showLostUpdate(states[0], states[1], states[2])) return
    }
    const [before, afterLate, afterNext] = states!.map((state) => inspect(state))
    throw new NotFencedError(
      `an update was lost: a holder that was frozen ${describePoint(frozen)} changed the resource from ${before} to ${afterLate} while the next holder was ${describePoint(next)}, which then left ${afterNext}. Store the token before the first read; with a guard, read inside guard.transaction()`,
    )
  }

  /** Resolves with the resource before the late holder continues, after it, and after the next holder; undefined if one blocks the other. */
  async #interleave(frozen: Point, point: Point): Promise<unknown[] | undefined> {
    await using late = await this.#freezeAt(frozen)
    if (late === undefined) return undefined
    await using lock = await this.#lock()
    const next = new PausedWork(this.work, lock, point)
    let states: unknown[] | undefined
    try {
      if (await this.#unlessBlocked(next.stopped))
        states = await this.#unlessBlocked(this.#readAround(late.finish))
      // A timestamp of the next holder must differ from that of the late one.
      if (states !== undefined) await new Promise((resolve) => setTimeout(resolve, 2))
    } finally {
      next.resume()
      await Promise.all([late.finish(), next.ended])
    }
    return states && [...states, await this.#read()]
  }

  async #readAround(action: () => Promise<void>): Promise<unknown[]> {
    const before = await this.#read()
    await action()
    return [before, await this.#read()]
  }

  /** Resolves with a holder that has stopped at this point and lost its session; undefined if the work has not used a guard as often again. */
  async #freezeAt(point: Point): Promise<(AsyncDisposable & { finish(): Promise<void> }) | undefined> {
    const lock = await this.#lock()
    const { stopped, ended, resume } = new PausedWork(this.work, lock, point)
    if (!(await stopped)) {
      await ended
      await lock.release()
      if (point.kind === 'guard') return undefined
      throw new TestClusterError(
        `the work did not reach freeze point ${point.number} again; pass the same points in each call`,
      )
    }
    this.cluster.freeze(lock)
    await this.cluster.expire(lock)
    const finish = (): Promise<void> => {
      resume()
      // A guard may refuse with any error.
      return ended.catch(() => undefined)
    }
    return { finish, [Symbol.asyncDispose]: finish }
  }

  async #unlessBlocked<T>(promise: Promise<T>): Promise<T | undefined> {
    let timer: NodeJS.Timeout | undefined
    const blocked = new Promise<undefined>((resolve) => {
      timer = setTimeout(() => resolve(undefined), BLOCKED_MS + 10 * this.#usualMs)
    })
    return await Promise.race([promise, blocked]).finally(() => clearTimeout(timer))
  }

  async #lock(): Promise<Lock> {
    const keeper = await this.cluster.connect()
    return await keeper.lock(this.guarded.name ?? 'fenced')
  }

  /** A copy: a resource in memory changes in place. */
  async #read(): Promise<unknown> {
    const value = await this.guarded.read()
    try {
      return structuredClone(value)
    } catch (cause) {
      throw new TestClusterError(
        "the result of read() can't be copied; return plain data, such as the rows of a query",
        { cause },
      )
    }
  }
}
