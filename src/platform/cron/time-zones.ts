/**
 * The offsets of time zones. They come from `Intl`, because the client also runs where there is no
 * `Temporal`.
 */

/** The cache is cleared at this size, because each formatter holds memory outside the heap. */
const FORMATS_MAX = 1_000
const formats = new Map<string, Intl.DateTimeFormat>()

/** A change of a zone's offset. Without a change, both offsets are equal. */
export interface OffsetChange {
  /** The first instant with the new offset. */
  readonly atMs: number
  readonly beforeMs: number
  readonly afterMs: number
}

export function isTimeZone(name: string): boolean {
  try {
    formatOf(name)
    return true
  } catch (error) {
    if (error instanceof RangeError) return false
    throw error
  }
}

/**
 * Finds the offset change between `fromMs` and `toMs`, which must be whole seconds and at most a few days
 * apart. If there is none, `atMs` is `fromMs`.
 */
export function changeBetween(timeZone: string, fromMs: number, toMs: number): OffsetChange {
  const [beforeMs, afterMs] = [offsetAt(timeZone, fromMs), offsetAt(timeZone, toMs)]
  if (beforeMs === afterMs) return { atMs: fromMs, beforeMs, afterMs }
  let [lowMs, atMs] = [fromMs, toMs]
  while (atMs - lowMs > 1_000) {
    const middleMs = lowMs + 1_000 * Math.floor((atMs - lowMs) / 2_000)
    if (offsetAt(timeZone, middleMs) === beforeMs) lowMs = middleMs
    else atMs = middleMs
  }
  return { atMs, beforeMs, afterMs }
}

/** Returns local time minus UTC, in ms. */
function offsetAt(timeZone: string, wallMs: number): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?/.exec(
    formatOf(timeZone).format(wallMs),
  )!
  return (sign === '-' ? -1_000 : 1_000) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds))
}

function formatOf(timeZone: string): Intl.DateTimeFormat {
  const known = formats.get(timeZone)
  if (known !== undefined) return known
  const format = new Intl.DateTimeFormat('en-US', { timeZone, year: 'numeric', timeZoneName: 'longOffset' })
  if (formats.size === FORMATS_MAX) formats.clear()
  formats.set(timeZone, format)
  return format
}
