/** Scripts and transactions: several commands that commit in one compare-and-swap. */

import { KEY_LIMITS } from '../../../protocol/key-calls.js'
import { EXEC_ABORTED } from '../errors.js'
import type { LuaScript } from '../lua/script.js'
import type { CommandWords } from '../resp/command-reader.js'
import { NULL_ARRAY, OK, RespError, type RespReply, UnsupportedError } from '../resp/reply.js'
import type { ScriptCache } from '../script-cache.js'
import { checkArity, databaseOf, integerOf, nameOfKey } from './arguments.js'
import { type KeyOperation, keyOperationOf } from './key-commands.js'
import type { Overlay } from './overlay.js'
import { checkRedissonObject, isSideKey, sideKeyReply, WATCHDOG_SHA } from './redisson.js'
import { isSignalOf, signals } from './signal-list.js'

const NO_SCRIPT = new RespError('NOSCRIPT No matching script. Please use EVAL.')

/** `words` is an EVAL or EVALSHA with at least two arguments. */
export function scriptOperationOf(words: CommandWords, database: number, scripts: ScriptCache): KeyOperation {
  const [command, text, keyCount, ...rest] = words
  try {
    const count = integerOf(keyCount!)
    if (count < 0) throw new RespError("ERR Number of keys can't be negative")
    if (count > rest.length) throw new RespError("ERR Number of keys can't be greater than number of args")
    const sha = command.toUpperCase() === 'EVAL' ? scripts.load(text!) : text!
    const script = scripts.get(sha)
    if (script === undefined) throw NO_SCRIPT
    const [keys, args] = [rest.slice(0, count), rest.slice(count)]
    const operation = callOfScript(script, keys, args, database)
    if (sha !== WATCHDOG_SHA || args.length !== count + 1 || count > KEY_LIMITS.keysMax) return operation
    const extensions = keys.map((key, k) => callOfScript(script, [key], [args[0]!, args[k + 1]!], database))
    return { ...operation, extensions }
  } catch (error) {
    if (!(error instanceof RespError) || error instanceof UnsupportedError) throw error
    // Defer the error, because in a transaction Redis reports it among the replies of EXEC.
    return { names: [], run: () => error }
  }
}

function callOfScript(
  script: LuaScript,
  keys: readonly string[],
  args: readonly string[],
  database: number,
): KeyOperation {
  for (const key of keys) checkRedissonObject(key)
  return {
    names: keys
      .filter((key) => !isSideKey(key) && !isSignalOf(keys[0]!, key))
      .map((key) => nameOfKey(key, database)),
    mayUseAnyName: keys.length === 0,
    isCompound: true,
    run: (overlay) => script(keys, args, commandsOfScript(overlay, database, keys[0] ?? ''), overlay),
  }
}

/** Returns the implementation of `redis.call` for one run. A SELECT lasts until the script ends. */
function commandsOfScript(
  overlay: Overlay,
  firstDatabase: number,
  firstKey: string,
): (words: CommandWords) => RespReply {
  let database = firstDatabase
  const lock = { key: firstKey, name: nameOfKey(firstKey, database) }
  return (words) => {
    if (signals(firstKey, words)) return 1
    const reply = sideKeyReply(overlay, lock, words)
    if (reply !== undefined) return reply
    if (words[0].toUpperCase() !== 'SELECT') return keyOperationOf(words, database).run(overlay)
    checkArity(words, [1, 1])
    database = databaseOf(words[1]!)
    return OK
  }
}

/**
 * As in Redis, a failed command does not stop the rest. An unsupported command does, and nothing is written.
 *
 * @param watched the revision of each name at the time of WATCH; undefined if WATCH failed
 */
export function transactionOf(
  queued: readonly KeyOperation[],
  watched: ReadonlyMap<string, number | undefined>,
): KeyOperation {
  return {
    names: [...watched.keys(), ...queued.flatMap(({ names }) => names)],
    mayUseAnyName: queued.some(({ mayUseAnyName }) => mayUseAnyName),
    isCompound: true,
    run(overlay) {
      if ([...watched.values()].includes(undefined)) return EXEC_ABORTED
      for (const name of watched.keys()) overlay.examine(name)
      if ([...watched].some(([name, revision]) => overlay.revisionOf(name) !== revision)) return NULL_ARRAY
      return queued.map(({ run }) => {
        try {
          return overlay.atomically(() => run(overlay))
        } catch (error) {
          if (!(error instanceof RespError) || error instanceof UnsupportedError) throw error
          return error
        }
      })
    },
  }
}
