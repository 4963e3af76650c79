import { unquoted } from './text.js'

/** The units, largest first. Months and years are omitted because their length varies. */
const UNITS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(w|weeks?)$/, 604_800_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(ms|msecs?|millis|milliseconds?)$/, 1],
]
const PART = /(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)(?:,?\s+)?/gy
/** An ISO 8601 duration, without years and months. */
const ISO = /^p((?:[\d.]+[wd])*)(?:t((?:[\d.]+[hms])+))?$/
/** Matches an amount with a capital M, which is refused because it may mean months or minutes. */
const CAPITAL_M = /^[\d.]+\s*M$/

/**
 * Reads '500ms', '1.5s', '30 seconds', '1m30s', '2h 5m', 'PT30S' and plain '0', in whole milliseconds.
 * Returns undefined for anything else.
 */
export function parseDuration(written: string): number | undefined {
  const text = unquoted(written)
  if (text === '0') return 0
  if (CAPITAL_M.test(text)) return undefined
  const lower = text.toLowerCase()
  return sumOfParts(ISO.exec(lower)?.slice(1).join('') ?? lower)
}

/** Adds up the parts of a duration. Units must decrease, because '1m30m' is probably a typo. */
function sumOfParts(text: string): number | undefined {
  let [sum, length, previousMs] = [0, 0, Number.POSITIVE_INFINITY]
  for (const [part, amount, name] of text.matchAll(PART)) {
    const unitMs = UNITS.find(([names]) => names.test(name!))?.[1]
    if (unitMs === undefined || unitMs >= previousMs) return undefined
    sum += Number(amount) * unitMs
    length += part.length
    previousMs = unitMs
  }
  const ms = Math.round(sum)
  return length > 0 && length === text.length && Number.isSafeInteger(ms) ? ms : undefined
}
