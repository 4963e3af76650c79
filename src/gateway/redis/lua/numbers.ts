import type { LuaValue, ScriptRun } from './values.js'

const DIGITS = 14
const NUMBER =
  /^[ \t-\r]*([-+]?)((?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|0x[\da-f]+|inf|infinity|nan)[ \t-\r]*$/i

/** Converts a value to a number as Lua does, or returns undefined. */
export function numberIn(value: LuaValue, run: ScriptRun): number | undefined {
  if (typeof value !== 'string') return typeof value === 'number' ? value : undefined
  run.spend(value.length >> 3)
  const [, sign, digits] = NUMBER.exec(value) ?? []
  if (digits === undefined) return undefined
  const size = /^inf/i.test(digits) ? Number.POSITIVE_INFINITY : Number(digits)
  return sign === '-' ? -size : size
}

/** Converts a value to a string as Lua does, or returns undefined. */
export function stringIn(value: LuaValue): string | undefined {
  return typeof value === 'string' ? value : typeof value === 'number' ? formatNumber(value) : undefined
}

/**
 * Formats like C's `%.14g`, except that exact integers keep all their digits, because clock-based fencing
 * tokens have 15.
 */
function formatNumber(number: number): string {
  if (Object.is(number, -0)) return '-0'
  if (Number.isInteger(number) && Math.abs(number) <= 2 ** 53) return String(number)
  if (!Number.isFinite(number)) return Number.isNaN(number) ? 'nan' : number > 0 ? 'inf' : '-inf'
  const [mantissa, exponent] = number.toExponential(DIGITS - 1).split('e') as [string, string]
  const power = Number(exponent)
  if (power >= -4 && power < DIGITS) return String(Number(`${mantissa}e${exponent}`))
  return `${Number(mantissa)}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`
}

/** Drops the fraction. Returns undefined if the rest does not fit into 64 bits. */
export function wholePart(number: number): number | bigint | undefined {
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return Math.trunc(number) + 0
  return Math.abs(number) < 2 ** 63 ? BigInt(number) : undefined
}
