/** SCAN and KEYS list the names that have a holder, and that the user may read. */
import { randomInt } from 'node:crypto'
import { notForLocks, overLimit, SYNTAX_ERROR } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'
import type { CommandWords } from '../resp/command-reader.js'
import { bytesOfText, RespError, type RespReply, sizeOfReply } from '../resp/reply.js'
import type { TimeSlice } from '../time-slice.js'
import { integerOf, nameOfKey } from './arguments.js'
import { Glob } from './glob.js'
import type { KeyAccess } from './key-access.js'

const { cursorsMax, pageNamesMax, keysPagesMax, replyBytesMax } = REDIS_LIMITS
const OTHER_DATABASE = /^db[1-9]\d{0,4}\//

/**
 * Maps the newest SCAN cursors, which must be numbers, to names. All connections share the map, because a
 * client may continue on any pooled connection. Cursors are random, so that another node's cursor is refused.
 */
export class ScanCursors {
  readonly #names = new Map<string, string>()

  add(name: string): string {
    if (this.#names.size >= cursorsMax) this.#names.delete(this.#names.keys().next().value!)
    const cursor = `${randomInt(1, 2 ** 48)}`
    this.#names.set(cursor, name)
    return cursor
  }

  nameOf(cursor: string): string {
    const name = cursor === '0' ? '' : this.#names.get(cursor)
    if (name !== undefined) return name
    throw new RespError('ERR invalid cursor: it is too old, or not from this node; start again with 0')
  }
}

export interface ListingContext {
  readonly access: KeyAccess
  readonly database: number
  readonly cursors: ScanCursors
  readonly slice: TimeSlice
}

export async function scanReply(
  [, cursor, ...options]: CommandWords,
  context: ListingContext,
): Promise<RespReply> {
  const after = context.cursors.nameOf(cursor!)
  let pattern = '*'
  let count: number = pageNamesMax
  for (let index = 0; index < options.length; index += 2) {
    const [option, value] = [options[index]!.toUpperCase(), options[index + 1]]
    if (option === 'TYPE') throw notForLocks('SCAN with TYPE is not supported')
    if (value === undefined) throw SYNTAX_ERROR
    if (option === 'MATCH') pattern = value
    else if (option === 'COUNT' && integerOf(value) > 0) count = Math.min(integerOf(value), pageNamesMax)
    else throw SYNTAX_ERROR
  }
  const { keys, last } = await pageOf(new Glob(pattern), after, count, context)
  return [last === undefined ? '0' : context.cursors.add(last), keys]
}

export async function keysReply(pattern: string, context: ListingContext): Promise<RespReply> {
  const glob = new Glob(pattern)
  const found: string[] = []
  for (let page = 0, after = ''; page < keysPagesMax; page++) {
    const { keys, last } = await pageOf(glob, after, pageNamesMax, context)
    found.push(...keys)
    if (sizeOfReply(found) > replyBytesMax) break
    if (last === undefined) return found
    after = last
  }
  throw overLimit('there are too many names for KEYS; use SCAN, or a pattern with a longer prefix')
}

/** `last` is the name after which the next page begins, or undefined at the end. */
async function pageOf(
  glob: Glob,
  after: string,
  pageSize: number,
  { access, database, slice }: ListingContext,
): Promise<{ keys: string[]; last: string | undefined }> {
  const prefix = nameOfKey(glob.prefix, database)
  const { names, hasMore } = await access.list({ prefix, after, pageSize })
  const keys: string[] = []
  for (const { name, holderCount } of names) {
    if (holderCount === 0 || (OTHER_DATABASE.test(name) && !OTHER_DATABASE.test(prefix))) continue
    while (slice.pause !== undefined) await slice.pause
    const key = bytesOfText(name.slice(nameOfKey('', database).length))
    if (slice.spend(() => glob.matches(key))) keys.push(key)
  }
  return { keys, last: hasMore ? names.at(-1)?.name : undefined }
}
