import { table } from '../../../build/generate/markdown.js'
import { FENCE_WAYS, type FenceFigures, type FenceWay } from '../fences.js'
import { format, median } from '../peers/report.js'

const TITLES: Record<FenceWay, string> = {
  none: 'a lock without a fence',
  procedure: 'a lock and the procedure',
  guard: 'a lock and the guard for TypeScript',
  advisory: "PostgreSQL's advisory lock alone",
}

/** The Markdown for the marks that `--fences` can fill by itself. */
export const FENCE_TABLES: Readonly<Record<string, (figures: { fences: FenceFigures }) => string>> = {
  'fence-versions': ({ fences: { releases, cores } }) =>
    `These figures are for ${releases.join(', and ')}, on one machine with ${cores} cores.`,

  fences: ({ fences: { loads } }) =>
    table(
      [
        'transactions/s with',
        ...loads.map(({ workers }) => (workers === 1 ? 'one worker' : `${workers} workers`)),
      ],
      [
        ...FENCE_WAYS.map((way) => [
          TITLES[way],
          ...loads.map(({ rounds }) => format(median(rounds.map((round) => round[way])))),
        ]),
        ['the procedure ÷ the guard, by round', ...loads.map(({ rounds }) => ratios(rounds))],
      ],
    ),
}

function ratios(rounds: readonly Record<FenceWay, number>[]): string {
  const each = rounds.map(({ procedure, guard }) => procedure / guard)
  return `${Math.min(...each).toFixed(2)} to ${Math.max(...each).toFixed(2)}`
}
