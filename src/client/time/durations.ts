const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

type DurationUnit = 'ms' | 's' | 'm' | 'h' | 'd'

/**
 * A string such as '500ms', '1.5s', '7d', '1m30s', '2h 5m' or 'PT30S', or a number of milliseconds. Numbers
 * from 1 to 2,678,400 are refused, because they could be meant as seconds.
 */
export type Duration =
  number | `${number}${DurationUnit}` | `${number}${string}${DurationUnit}` | `P${string}`

/** The inverse of `parseDuration`, with the largest unit that needs no fraction: '90s', '31d'. */
export function durationText(ms: number): `${number}${DurationUnit}` {
  if (ms === 0) return '0s'
  const [unit, unitMs] = Object.entries(UNIT_MS)
    .filter(([, size]) => ms % size === 0)
    .at(-1)!
  return `${ms / unitMs}${unit as DurationUnit}`
}
