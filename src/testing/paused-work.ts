import { BEFORE_GUARD } from '../client/guards/fence.js'
import type { Lock } from '../client/primitives/locks/lock.js'

/**
 * Writes to the resource under the lock, without releasing the lock. Each call must change the resource in
 * the same way: subtract 10, append a row, or write `lock.token`. Call `await freezePoint()` wherever else
 * the holder should be frozen, such as between a read and the write.
 */
export type FencedWork = (lock: Lock, freezePoint: () => Promise<void>) => unknown

/** A place in the work: its start, the nth call of `freezePoint()`, or the nth use of a guard. */
export interface Point {
  readonly kind: 'start' | 'freezePoint' | 'guard'
  readonly number: number
}

export function describePoint({ kind, number }: Point): string {
  if (kind === 'start') return 'before its work'
  return kind === 'freezePoint' ? `at freeze point ${number}` : `before its use ${number} of a guard`
}

/** One run of the work, which stops at one point until it is resumed. */
export class PausedWork {
  readonly passed: Point[] = []
  readonly ended: Promise<void>
  /**
   * Resolves with true when the work has stopped, and with false if it has ended without reaching the point.
   */
  readonly stopped: Promise<boolean>
  resume!: () => void

  constructor(work: FencedWork, lock: Lock, stop?: Point) {
    const resumed = new Promise<void>((resolve) => {
      this.resume = resolve
    })
    let reach!: (isReached: true) => void
    let isStopped = false
    const reached = new Promise<boolean>((resolve) => {
      reach = resolve
    })
    const pass = async (kind: Point['kind']): Promise<void> => {
      const number = 1 + this.passed.filter((point) => point.kind === kind).length
      this.passed.push({ kind, number })
      isStopped ||= kind === stop?.kind && number === stop.number
      if (!isStopped) return
      reach(true)
      await resumed
    }
    Object.assign(lock, { [BEFORE_GUARD]: () => pass('guard') })
    this.ended = pass('start').then(async () => void (await work(lock, () => pass('freezePoint'))))
    const end = () => false
    this.stopped = Promise.race([reached, this.ended.then(end, end)])
  }
}
