import { isUtf8 } from 'node:buffer'
import { KEY_LIMITS } from '../../../protocol/key-calls.js'
import { NOT_AN_INTEGER, notForLocks, wrongArguments } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'
import type { CommandWords } from '../resp/command-reader.js'
import { RespError } from '../resp/reply.js'

/** The minimum and maximum number of arguments, not counting the command name. */
export type Arity = readonly [min: number, max?: number]

export function checkArity(words: CommandWords, [min, max = Number.POSITIVE_INFINITY]: Arity): void {
  if (words.length - 1 < min || words.length - 1 > max) throw wrongArguments(words[0])
}

/**
 * Rejects spaces, plus signs and leading zeros, as Redis does. Values above 2^53 are rounded, so the 64-bit
 * range check is approximate.
 */
export function integerOf(word: string): number {
  if (!/^(0|-?[1-9]\d{0,18})$/.test(word) || Math.abs(Number(word)) > 2 ** 63) throw NOT_AN_INTEGER
  return Number(word)
}

export function databaseOf(word: string): number {
  const database = integerOf(word)
  if (database < 0 || database >= REDIS_LIMITS.databasesMax)
    throw new RespError('ERR DB index is out of range')
  return database
}

/** The cap affects only TTLs of more than 100,000 years. */
export function ttlMsOf(word: string, unitMs: number): number {
  return Math.min(integerOf(word) * unitMs, KEY_LIMITS.keyTtlMsMax)
}

/** Returns the name that a key locks. The core does the remaining validation. */
export function nameOfKey(key: string, database: number): string {
  const prefix = database === 0 ? '' : `db${database}/`
  if (!/[\x80-\xff]/.test(key)) return prefix + key
  const bytes = Buffer.from(key, 'latin1')
  if (!isUtf8(bytes)) throw notForLocks('the key is not text in UTF-8')
  return prefix + bytes.toString()
}
