import type { Node } from 'luaparse'
import { REDIS_LIMITS } from '../limits.js'
import { RespError } from '../resp/reply.js'
import type { LuaValue, ScriptRun } from './values.js'

/** As in Lua. */
const LOCALS_MAX = 200

/** One call of a function. A closure shares the cells of the variables around it. */
export interface LuaFrame {
  readonly run: ScriptRun
  readonly cells: { value: LuaValue }[]
  readonly varargs: readonly LuaValue[]
}

/** What the compiler knows at one place in a script. */
export class LuaScope {
  /** The visible variables, also those of enclosing functions. The index of each is that of its cell. */
  readonly #names: string[] = []
  #nesting = 0

  /** @param code the source, with spaces in place of its comments */
  constructor(readonly code: string) {}

  get size(): number {
    return this.#names.length
  }

  declare(name: string, node: Node): number {
    if (this.size >= LOCALS_MAX) refuseScript(node, `more than ${LOCALS_MAX} local variables`)
    return this.#names.push(name) - 1
  }

  /** Returns -1 for a global variable. */
  cellOf(name: string): number {
    return this.#names.lastIndexOf(name)
  }

  /** Compiles a part of `node`. Variables that are declared in it are not visible afterwards. */
  inside<T>(node: Node, compile: () => T): T {
    const { size } = this
    if (++this.#nesting > REDIS_LIMITS.scriptNestingMax) refuseScript(node, 'the script is nested too deeply')
    const compiled = compile()
    this.#nesting--
    this.#names.length = size
    return compiled
  }
}

export function lineOf(node: Node): number {
  return node.loc!.start.line
}

/** The types of luaparse leave out what its option `ranges` adds. */
export function rangeOf(node: Node): readonly [start: number, end: number] {
  return (node as Node & { range: [number, number] }).range
}

export function refuseScript(node: Node, problem: string): never {
  throw compileError(`user_script:${lineOf(node)}: ${problem}`)
}

export function compileError(problem: string): RespError {
  return new RespError(`ERR Error compiling script (new function): ${problem}`)
}
