import { setTimeout } from 'node:timers/promises'
import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { printInBackground } from '../../printing/background.js'
import {
  advanceDemotion,
  type DemotionEvent,
  type DemotionState,
  type DemotionTakeover,
  initialDemotionState,
  isGuarded,
} from '../demotion.js'
import { isLineRunning, killLine, runHook } from '../hooks.js'
import { afterPendingInput } from '../pending-input.js'
import { SUPERVISOR_TITLE, titlesOf } from '../protocol.js'

const POLL_MS = 100

type TakeoverListener = (takeover: DemotionTakeover) => void

/**
 * Drives demotion.ts in the supervisor, and runs `--on-lost` for a dead or frozen wrapper. Returns the event
 * handler.
 */
export function guardDemotion(report: TakeoverListener): (event: DemotionEvent) => void {
  let state = initialDemotionState()
  let timer: Timer | undefined
  return function handle(event) {
    const [{ takeover }, nowMs] = [state, hostMs(systemClock)]
    state = advanceDemotion(state, event, nowMs)
    timer?.cancel()
    if (isGuarded(state))
      timer = systemClock.after(Math.max(0, state.dueAtMs - nowMs), () =>
        afterPendingInput(() => handle({ type: 'tick' })),
      )
    if (state.takeover !== takeover)
      void demote(state, event.type === 'tick' ? 'has not reported in time' : 'has ended', report)
  }
}

async function demote(state: DemotionState, cause: string, report: TakeoverListener): Promise<void> {
  const { number, key, hook, running } = state
  const [endingHook, demoting] = titlesOf(key)
  process.title = endingHook
  printInBackground(
    `the lockkeeper of "${hook!.env.LOCKKEEPER_NAME}" ${cause}, so its supervisor runs --on-lost`,
  )
  report({ number })
  // Let the wrapper's own `--on-lost` finish or time out. We can't see its result, so we then run the hook
  // again.
  while (running?.flag === '--on-lost' && hostMs(systemClock) < running.untilMs && isLineRunning(running))
    await setTimeout(POLL_MS)
  if (running !== undefined && isLineRunning(running)) await killLine(running.flag, running)
  const isOk = await runHook(hook!, { onSpawn: () => (process.title = demoting) })
  process.title = SUPERVISOR_TITLE
  report({ number, isOk })
}
