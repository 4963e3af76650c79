import { budgetShare } from '../long-turns.js'

/** How long one turn of the event loop may read sockets, not counting the `InputQueue`. The last read may exceed it. */
const READING_MS = 4
/** To stop and resume a socket takes some 10 µs, and there may be thousands. */
export const RESUMED_PER_TURN_MAX = 256

interface Stoppable {
  setReading(isReading: boolean): void
}

/**
 * Limits how long one turn of the event loop reads sockets. Without it, a turn reads every socket that has data and
 * starts to handle all of it.
 *
 * When the time is over, the active sockets are stopped. Quiet ones that get data are still read, for as long again;
 * then all are stopped. The next turns resume them, those first that have waited longest.
 */
export class ReadingTurn<Reader extends Stoppable> {
  /** Those that were read since the owner last cleared this set. */
  readonly active = new Set<Reader>()
  readonly #all: () => Iterable<Reader>
  readonly #nowMs: () => number
  /** In the order in which they are resumed. */
  readonly #stopped = new Set<Reader>()
  /** For this turn. Those that it does not reach keep their places. */
  #resumed: readonly Reader[] = []
  /** In this turn. */
  readonly #read = new Set<Reader>()
  /** When this turn stops the next group of sockets. */
  #limitMs = 0
  #stoppedGroup: 'none' | 'active' | 'all' = 'none'
  #isEndDue = false

  constructor(all: () => Iterable<Reader>, nowMs: () => number) {
    this.#all = all
    this.#nowMs = nowMs
  }

  /**
   * The kernel has just returned data of this reader. Not for other work: if that used up the time before the event loop polls, turn after turn,
   * the stopped sockets would never be read.
   */
  hasRead(reader: Reader): void {
    const isFirst = this.#read.size === 0
    this.#read.add(reader)
    this.active.add(reader)
    if (isFirst) {
      this.#limitMs = this.#nowMs() + READING_MS * budgetShare()
      return this.#endSoon()
    }
    const isLate = this.#nowMs() >= this.#limitMs
    if (this.#stoppedGroup === 'none') {
      if (isLate) this.#stop('active')
    } else if (this.#stopped.has(reader)) {
      // Its own stream may have resumed it.
      reader.setReading(false)
    } else if (isLate && this.#stoppedGroup === 'active') this.#stop('all')
    else this.#stopOne(reader)
  }

  /** It is never stopped or resumed again. */
  remove(reader: Reader): void {
    this.active.delete(reader)
    this.#stopped.delete(reader)
  }

  #stop(which: 'active' | 'all'): void {
    this.#stoppedGroup = which
    for (const reader of which === 'all' ? this.#all() : this.active) this.#stopOne(reader)
    this.#limitMs = this.#nowMs() + READING_MS * budgetShare()
  }

  #stopOne(reader: Reader): void {
    if (this.#stopped.has(reader)) return
    this.#stopped.add(reader)
    reader.setReading(false)
  }

  #endSoon(): void {
    if (!this.#isEndDue) setImmediate(this.#end)
    this.#isEndDue = true
  }

  readonly #end = (): void => {
    this.#isEndDue = false
    // The order of both sets is that in which they get their next turn.
    if (this.#stoppedGroup !== 'none')
      for (const readers of [this.#stopped, this.active])
        for (const reader of this.#read) if (readers.delete(reader)) readers.add(reader)
    this.#stoppedGroup = 'none'
    const unreached = this.#resumed.filter((reader) => this.#stopped.has(reader) && !this.#read.has(reader))
    this.#resumed = []
    this.#read.clear()
    if (this.#stopped.size > 0) this.#resume(new Set(unreached))
  }

  /** Resumes these, and as many others as there is room for. */
  #resume(next: Set<Reader>): void {
    for (const reader of this.#stopped) {
      if (next.size === RESUMED_PER_TURN_MAX) break
      next.add(reader)
    }
    this.#resumed = [...next]
    for (const reader of next) {
      this.#stopped.delete(reader)
      reader.setReading(true)
    }
    if (this.#stopped.size > 0) this.#endSoon()
  }
}
