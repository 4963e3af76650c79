import type { Node } from 'luaparse'
import { REDIS_LIMITS } from '../limits.js'
import { RespError } from '../resp/reply.js'
import type { LuaValue, ScriptRun } from './values.js'

/** The same limit as in Lua. */
const LOCALS_MAX = 200

/** One call of a function. Each variable is a cell, which closures share. */
export interface LuaFrame {
  readonly run: ScriptRun
  readonly cells: { value: LuaValue }[]
  readonly varargs: readonly LuaValue[]
}

/** The compiler's view of the variables at one point in a script. */
export class LuaScope {
  /** The visible variables, including those of enclosing functions, indexed by cell. */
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

  /** Compiles a part of `node` in a nested scope. */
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

/** luaparse's types omit the `range` property that its option `ranges` adds. */
export function rangeOf(node: Node): readonly [start: number, end: number] {
  return (node as Node & { range: [number, number] }).range
}

export function refuseScript(node: Node, problem: string): never {
  throw compileError(`user_script:${lineOf(node)}: ${problem}`)
}

export function compileError(problem: string): RespError {
  return new RespError(`ERR Error compiling script (new function): ${problem}`)
}
