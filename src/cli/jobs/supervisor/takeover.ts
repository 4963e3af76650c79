/**
 * A supervisor runs `--on-lost` for a wrapper that is dead or frozen. Meanwhile its title says so, and a new wrapper finds it in the
 * process table. That needs no writable directory, and cannot outlive the process.
 */
import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { printInBackground } from '../../printing/background.js'
import { isLineRunning, killLine, runHook } from '../hooks.js'
import { type OwedDemotion, SUPERVISOR_TITLE, type TakenDemotion, titlesOf } from '../protocol.js'

const POLL_MS = 100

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
