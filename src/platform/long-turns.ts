/** Four queues have used up their budgets. A node has a dozen more. */
export const LONG_TURN_MS = 16
/** Not zero, or the queues that come last in a turn would starve. */
const SHARE_IN_LONG_TURN = 1 / 4

let isShortening = false
/** When the first queue of this turn of the event loop asked for its share. */
let turnBeganMs: number | undefined

/**
 * From now on, the budgets of all queues of this process shrink when a turn of the event loop has become long, whatever has taken
 * the time. Otherwise a client that keeps all of them busy would block the process for their sum.
 */
export function shortenLongTurns(): void {
  isShortening = true
}

/** The part of its budget that a queue may use now: 1, or less in a long turn. */
export function budgetShare(): number {
  if (!isShortening) return 1
  const nowMs = performance.now()
  if (turnBeganMs === undefined) {
    turnBeganMs = nowMs
    setImmediate(endTurn)
  }
  return nowMs - turnBeganMs < LONG_TURN_MS ? 1 : SHARE_IN_LONG_TURN
}

function endTurn(): void {
  turnBeganMs = undefined
}
