import { createHash } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { systemClock } from '../../../platform/clock.js'
import { printInBackground } from '../../printing/background.js'
import { formatDuration } from '../../printing/durations.js'
import { listProcesses } from '../process-table.js'
import { titlesOf } from '../protocol.js'

const POLL_MS = 100

export function demotionKey(names: readonly string[], value: string): string {
  return createHash('sha256')
    .update(JSON.stringify([[...names].sort(), value]))
    .digest('hex')
    .slice(0, 8)
}

/**
 * Waits for earlier supervisors on this host to finish `--on-lost` for the same name and value, so that their
 * hook does not undo the new holder's work.
 */
export class EarlierDemotions {
  readonly #titles: readonly string[]
  readonly #timeoutMs: number
  /** When each supervisor was first seen under its current process title. */
  #seenAtMs = new Map<string, number>()

  constructor(key: string, timeoutMs: number) {
    this.#titles = titlesOf(key)
    this.#timeoutMs = timeoutMs
  }

  /**
   * Resolves when no earlier supervisor is running `--on-lost`, after the hook's timeout, or when `signal` is
   * aborted.
   */
  async ended(signal?: AbortSignal): Promise<void> {
    if (!this.#isAwaited()) return
    const limit = formatDuration(this.#timeoutMs)
    printInBackground(`waiting up to ${limit} for the --on-lost of an earlier lockkeeper on this host`)
    while (!signal?.aborted && this.#isAwaited()) await setTimeout(POLL_MS)
    if (!signal?.aborted && this.#seenAtMs.size > 0)
      printInBackground(
        `going on, although ${[...this.#seenAtMs.keys()].join(', ')} still runs --on-lost. That may undo new work, so check this host`,
      )
  }

  #isAwaited(): boolean {
    const nowMs = systemClock.nowMs()
    const labels = listProcesses(process.platform)
      .filter(({ name, isZombie }) => !isZombie && this.#titles.includes(name.trim()))
      .map(({ name, pid }) => `${name} (pid ${pid})`)
    this.#seenAtMs = new Map(labels.map((label) => [label, this.#seenAtMs.get(label) ?? nowMs]))
    return [...this.#seenAtMs.values()].some((atMs) => nowMs < atMs + this.#timeoutMs)
  }
}
