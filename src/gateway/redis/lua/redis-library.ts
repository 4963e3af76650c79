/** The `redis` table of scripts. It converts between replies and Lua values as Redis does. */
import type { CommandWords } from '../resp/command-reader.js'
import { PendingToken, RespError, type RespReply, RespStatus, UnsupportedError } from '../resp/reply.js'
import { wholePart } from './numbers.js'
import { type LuaArguments, libraryOf } from './standard-library.js'
import { LuaTable, type LuaValue, type ScriptRun } from './values.js'

/** The steps charged for one Redis command. */
const COMMAND_STEPS = 10

export const REDIS_LIBRARY = libraryOf({
  call: (args) => [toLua(args.run.perform(wordsOf(args)))],
  pcall(args) {
    const words = wordsOf(args)
    try {
      return [toLua(args.run.perform(words))]
    } catch (error) {
      if (!(error instanceof RespError) || error instanceof UnsupportedError) throw error
      return [LuaTable.of({ err: error.text })]
    }
  },
  status_reply: (args) => [LuaTable.of({ ok: args.string(1) })],
  error_reply(args) {
    const text = args.string(1).replace(/^-/, '')
    args.run.allocate(text.length)
    return [LuaTable.of({ err: text.includes(' ') ? text : `ERR ${text}` })]
  },
  // Scripts written for Redis before version 5 call this first.
  replicate_commands: () => [true],
})

function wordsOf({ values, run }: LuaArguments): CommandWords {
  if (values.length === 0) run.fail('Please specify at least one argument for this redis lib call')
  run.spend(COMMAND_STEPS + values.length)
  return values.map((value) => {
    run.spendOn(value)
    if (typeof value === 'string') return value
    if (typeof value !== 'number')
      return run.fail('Lua redis lib command arguments must be strings or integers')
    return String(Number.isInteger(value) ? (wholePart(value) ?? value) : value)
  }) as unknown as CommandWords
}

function toLua(reply: RespReply): LuaValue {
  if (typeof reply === 'string' || typeof reply === 'number' || reply instanceof PendingToken) return reply
  if (reply instanceof RespStatus) return LuaTable.of({ ok: reply.text })
  return Array.isArray(reply) ? new LuaTable(reply.map(toLua)) : false
}

export function replyOfLua(value: LuaValue, run: ScriptRun): RespReply {
  run.spend(1)
  run.spendOn(value)
  if (typeof value === 'string' || value instanceof PendingToken) return value
  if (typeof value === 'number') return wholePart(value) ?? run.fail('the result does not fit into 64 bits')
  if (!(value instanceof LuaTable)) return value === true ? 1 : null
  const [error, status] = [value.get('err'), value.get('ok')]
  run.spendOn(error)
  run.spendOn(status)
  if (typeof error === 'string') return new RespError(error)
  if (typeof status === 'string') return new RespStatus(status)
  const end = value.list.indexOf(undefined)
  return run.nested(() => value.list.slice(0, end < 0 ? undefined : end).map((item) => replyOfLua(item, run)))
}
