/** A ratio from many short rounds depends little on the hour, because both of its rates are from the same few seconds. */
import { execFileSync } from 'node:child_process'
import { quantile } from '../quantile.js'
import type { ComparisonRow } from './compare.js'
import { median } from './report.js'
import { type Entrant, Turns, type TurnTimes } from './turns.js'
import type { Workload } from './workloads.js'

export interface AlternationTimes extends TurnTimes {
  readonly roundsMin: number
  /** The rounds go on for at least this long, without the first warm-up. */
  readonly durationMsMin: number
}

/**
 * Each round has every workload, so the rounds of each one are spread over the whole time. Every other round has the
 * entrants in reverse order. Rejects after the first failure.
 */
export async function alternate(
  entrants: readonly Entrant[],
  workloads: readonly Workload[],
  times: AlternationTimes,
  onProgress: (text: string) => void,
): Promise<ComparisonRow[]> {
  await using turns = new Turns(times, onProgress)
  const eachTurn = async (
    order: readonly Entrant[],
    take: (entrant: Entrant, workload: Workload) => Promise<void>,
  ) => {
    for (const workload of workloads)
      for (const entrant of order) {
        // What another service has left in the page cache must not be written in this turn.
        execFileSync('sync')
        await take(entrant, workload)
        if (turns.failures.length > 0) throw new Error(`no page was changed: ${turns.failures[0]}`)
      }
  }
  onProgress('warm-up')
  await eachTurn(entrants, (entrant, workload) => turns.warmUp(entrant, workload))
  const endMs = performance.now() + times.durationMsMin
  for (let round = 0; round < times.roundsMin || performance.now() < endMs; round++) {
    onProgress(`round ${round + 1}`)
    const order = round % 2 === 0 ? entrants : entrants.toReversed()
    await eachTurn(order, (entrant, workload) => turns.run(workload, [entrant], 1))
  }
  return turns.rows
}

/** Divides the rates of the same round. The text has the median of these ratios, and their quartiles in brackets. */
export function ratioText(ours: ComparisonRow, theirs: ComparisonRow): string {
  const ratios = ours.rounds
    .map((round, k) => round.cyclesPerSecond / theirs.rounds[k]!.cyclesPerSecond)
    .filter((ratio) => !Number.isNaN(ratio))
    .sort((a, b) => a - b)
  const figures = [median(ratios), quantile(ratios, 0.25), quantile(ratios, 0.75)]
  if (!figures.every(Number.isFinite))
    throw new Error(`${theirs.service} had no cycle in too many rounds; use a quiet machine`)
  const [middle, lower, upper] = figures.map((ratio) => ratio.toFixed(2))
  return `${middle} (${lower} to ${upper})`
}
