/** The deadlock search of format 0. Its order and its limits determine which claims are refused. */
import type { OldLifecycle } from './lifecycle.js'
import type { OldClaim, OldQueue } from './state.js'

const LOOKS_MAX = 1_000
const DEPTH_MAX = 200
/**
 * Below this feature level, the search ignored cycles, and a semaphore blocked only if all its holders were
 * stuck.
 */
const CYCLES_SINCE = 3

/**
 * Where a chain of waits leads: back to the task of the new claim (`origin`), or to a claim that is still
 * being examined (`cycle`).
 */
type Blockage = 'origin' | 'cycle' | undefined

/** Whether this claim, which has just entered its queues, makes its task wait for itself. */
export function closesDeadlock(lifecycle: OldLifecycle, claim: OldClaim): boolean {
  const { state } = lifecycle
  const isAlone = (state.sessionOf(claim).tasks.get(claim.options.owner)?.all.size ?? 1) === 1
  const isLast = state.queuesOf(claim).every(({ waiters }) => waiters.at(-1) === claim)
  if (isLast && (isAlone || lifecycle.isGrantable(claim))) return false
  return new OldSearch(lifecycle, claim).run()
}

class OldSearch {
  readonly #known = new Map<OldClaim, Blockage>()
  #looks = 0

  constructor(
    readonly lifecycle: OldLifecycle,
    readonly origin: OldClaim,
  ) {}

  run(): boolean {
    return [...this.#waitsOf(this.origin)].some(
      (claim) => !this.lifecycle.isGrantable(claim) && this.#from(claim, 0) === 'origin',
    )
  }

  get #followsCycles(): boolean {
    return this.lifecycle.state.level >= CYCLES_SINCE
  }

  #from(waiter: OldClaim, depth: number): Blockage {
    if (this.#known.has(waiter) || depth > DEPTH_MAX) return this.#known.get(waiter)
    this.#known.set(waiter, this.#followsCycles ? 'cycle' : undefined)
    const found = worst(this.lifecycle.state.queuesOf(waiter), (queue) => this.#in(queue, waiter, depth))
    if (found !== undefined && this.#followsCycles) this.#known.delete(waiter)
    else this.#known.set(waiter, found)
    return found
  }

  /**
   * Examines what blocks `waiter` in one queue. A semaphore blocks it only if stuck claims take too many
   * permits.
   */
  #in(queue: OldQueue, waiter: OldClaim, depth: number): Blockage {
    const { mode } = waiter
    if (mode.kind !== 'permits')
      return worst(this.#before(queue, waiter), (blocker) => this.#by(blocker, depth))
    if (!this.#followsCycles) {
      const isStuck = (holder: OldClaim): boolean => !this.#isSpent() && this.#by(holder, depth) !== undefined
      return queue.holders.size > 0 && [...queue.holders].every(isStuck) ? 'origin' : undefined
    }
    let found: Blockage
    let taken = mode.permits
    for (const blocker of this.#before(queue, waiter)) {
      const blockage = this.#by(blocker, depth)
      if (blockage === undefined) continue
      if (blocker.mode.kind === 'permits') taken += blocker.mode.permits
      if (found !== 'origin') found = blockage
    }
    return taken > mode.capacity ? found : undefined
  }

  *#before({ holders, waiters }: OldQueue, waiter: OldClaim): Generator<OldClaim, void> {
    for (const holder of holders) {
      if (this.#isSpent()) return
      const areReaders = waiter.mode.kind === 'shared' && holder.mode.kind === 'shared'
      if (!areReaders && holder.token !== waiter.options.upgradeToken) yield holder
    }
    for (const other of waiters) {
      if (other === waiter || this.#isSpent()) return
      yield other
    }
  }

  #by(blocker: OldClaim, depth: number): Blockage {
    const { session, options } = this.origin
    const isSameTask =
      options.owner !== '' && blocker.session === session && blocker.options.owner === options.owner
    if (blocker === this.origin || isSameTask) return 'origin'
    return worst(this.#waitsOf(blocker), (next) =>
      this.#isSpent() ? undefined : this.#from(next, depth + 1),
    )
  }

  #waitsOf(claim: OldClaim): Iterable<OldClaim> {
    const task = this.lifecycle.state.sessionOf(claim).tasks.get(claim.options.owner)
    return task?.waiting ?? (claim.token === undefined ? [claim] : [])
  }

  /** Counts one step of the search, and returns true if the limit is exceeded. */
  #isSpent(): boolean {
    return ++this.#looks > LOOKS_MAX
  }
}

function worst<Item>(items: Iterable<Item>, look: (item: Item) => Blockage): Blockage {
  let found: Blockage
  for (const item of items) {
    found = look(item) ?? found
    if (found === 'origin') break
  }
  return found
}
