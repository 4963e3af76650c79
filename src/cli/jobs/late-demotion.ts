/**
 * A supervisor runs `--on-lost` for a wrapper that is dead or frozen. Meanwhile its title says so, and a new wrapper finds it in the
 * process table. That needs no writable directory, and cannot outlive the process.
 */
import { createHash } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../platform/clock.js'
import { formatDuration } from '../printing/durations.js'
import { isLineRunning, killLine, runHook } from './hooks.js'
import { printInBackground } from './messages.js'
import { listProcesses } from './process-table.js'
import { type OwedDemotion, SUPERVISOR_TITLE, type TakenDemotion } from './supervisor-protocol.js'

const POLL_MS = 100

export function demotionKey(names: readonly string[], value: string): string {
  return createHash('sha256')
    .update(JSON.stringify([[...names].sort(), value]))
    .digest('hex')
    .slice(0, 8)
}

/** Each of these steps may take the hook's timeout. Linux keeps 15 characters of a title. */
function titlesOf(key: string): [endingHook: string, demoting: string] {
  return [`ending-${key}`, `demote-${key}`]
}

/** The supervisor's part of demotion.ts. */
export class LateDemotion {
  readonly #report: (taken: TakenDemotion) => void
  #owed: OwedDemotion | undefined
  #takenNumber = 0
  #timer: Timer | undefined

  constructor(report: (taken: TakenDemotion) => void) {
    this.#report = report
  }

  update(owed: OwedDemotion | undefined): void {
    this.#timer?.cancel()
    this.#owed = owed
    if (owed === undefined) return
    this.#timer = systemClock.after(Math.max(0, owed.dueAtMs - hostMs(systemClock)), () =>
      // After a pause of this process, the orders that have arrived meanwhile come first.
      setImmediate(() => this.#owed === owed && this.takeOver('is frozen')),
    )
  }

  takeOver(cause: 'has ended' | 'is frozen'): void {
    const owed = this.#owed
    this.update(undefined)
    if (owed === undefined || owed.number <= this.#takenNumber) return
    this.#takenNumber = owed.number
    printInBackground(
      `the lockkeeper of "${owed.hook.env.LOCKKEEPER_NAME}" ${cause}, so its supervisor runs --on-lost`,
    )
    void this.#demote(owed)
  }

  async #demote({ number, key, hook, running }: OwedDemotion): Promise<void> {
    const [endingHook, demoting] = titlesOf(key)
    process.title = endingHook
    this.#report({ number })
    // A demotion is never cut short. Only the wrapper could learn whether it succeeds, so another one follows.
    while (running?.flag === '--on-lost' && hostMs(systemClock) < running.untilMs && isLineRunning(running))
      await setTimeout(POLL_MS)
    if (running !== undefined && isLineRunning(running)) await killLine(running.flag, running)
    const onSpawn = (): void => {
      process.title = demoting
    }
    const isOk = await runHook(hook, { onSpawn })
    process.title = SUPERVISOR_TITLE
    this.#report({ number, isOk })
  }
}

/** Waits for the supervisors on this host that demote it for the same name and value, so that they do not undo a new term. */
export class EarlierDemotions {
  readonly #titles: readonly string[]
  readonly #timeoutMs: number
  /** When each step of a supervisor was first seen. */
  #seenAtMs = new Map<string, number>()

  constructor(key: string, timeoutMs: number) {
    this.#titles = titlesOf(key)
    this.#timeoutMs = timeoutMs
  }

  /** Resolves when none runs, after the hook's timeout, or when the signal is aborted. */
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
