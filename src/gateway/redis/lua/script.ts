/**
 * Scripts run in a small Lua 5.1 interpreter, so they can use only what this folder implements, and one step
 * counter bounds all of it. luaparse builds the syntax tree, which is compiled to closures once.
 */
import luaparse, { type Chunk } from 'luaparse'
import { REDIS_LIMITS } from '../limits.js'
import type { CommandWords } from '../resp/command-reader.js'
import { RespError, type RespReply } from '../resp/reply.js'
import { replyOfLua } from './redis-library.js'
import { compileError, LuaScope, rangeOf } from './scope.js'
import { StatementCompiler } from './statements.js'
import { LuaTable, ScriptRun, type StepBudget } from './values.js'

const PARSER_OPTIONS = {
  luaVersion: '5.1',
  encodingMode: 'pseudo-latin1',
  locations: true,
  ranges: true,
} as const

/**
 * Returns the reply. Throws a `RespError` if the script fails, and passes on whatever else `perform` throws.
 */
export type LuaScript = (
  keys: readonly string[],
  args: readonly string[],
  perform: (words: CommandWords) => RespReply,
  budget: StepBudget,
) => RespReply

/**
 * Throws a `RespError` if the script is invalid or uses an unsupported feature, even in a branch that never
 * runs.
 */
export function compileScript(source: string): LuaScript {
  const { scriptBytesMax } = REDIS_LIMITS
  if (source.length > scriptBytesMax) throw compileError(`the script has more than ${scriptBytesMax} bytes`)
  const chunk = parse(source)
  const body = new StatementCompiler(new LuaScope(withoutComments(source, chunk))).body(chunk)
  return (keys, args, perform, budget) => {
    const run = new ScriptRun(new LuaTable([...keys]), new LuaTable([...args]), perform, budget)
    try {
      return replyOfLua(body({ run, cells: [], varargs: [] })[0], run)
    } catch (error) {
      if (error instanceof RangeError) throw new RespError(`ERR user_script:${run.line}: stack overflow`)
      throw error
    }
  }
}

function parse(source: string): Chunk {
  try {
    return luaparse.parse(withPlainBreaks(source), PARSER_OPTIONS)
  } catch (error) {
    // luaparse does not limit nesting, so it can overflow the stack.
    if (error instanceof RangeError) throw compileError('the script is nested too deeply')
    throw compileError((error as Error).message.replace(/^\[(\d+):\d+\]/, 'user_script:$1:').slice(0, 256))
  }
}

/** Replaces a semicolon after `break` with a space. Lua 5.1 allows it, but luaparse does not. */
function withPlainBreaks(source: string): string {
  if (!source.includes('break')) return source
  const lexer = luaparse.parse(source, { ...PARSER_OPTIONS, wait: true })
  const bytes = [...source]
  for (let previous = ''; ;) {
    const [start, end] = lexer.lex().range
    const text = source.slice(start, end)
    if (text === '') return bytes.join('')
    if (previous === 'break' && text === ';') bytes[start] = ' '
    previous = text
  }
}

function withoutComments(source: string, { comments = [] }: Chunk): string {
  let code = ''
  for (const [start, end] of comments.map(rangeOf))
    code += source.slice(code.length, start) + ' '.repeat(end - start)
  return code + source.slice(code.length)
}
