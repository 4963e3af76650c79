import { REDIS_LIMITS } from '../limits.js'
import type { CommandWords } from '../resp/command-reader.js'
import { PendingToken, RespError, type RespReply } from '../resp/reply.js'

const { scriptStepsMax, scriptStringBytesMax, scriptDepthMax } = REDIS_LIMITS
const BYTES_PER_STEP = 64

/** The values of Lua 5.1. Nil is undefined. */
export type LuaValue = undefined | boolean | number | string | LuaTable | LuaFunction | PendingToken
export type LuaFunction = (args: readonly LuaValue[], run: ScriptRun) => readonly LuaValue[]

export class LuaTable {
  /** The array part: the values of the keys 1, 2, and so on. The last is never nil. */
  readonly list: LuaValue[]
  #fields: Map<LuaValue, LuaValue> | undefined
  /** True for libraries, because all scripts share them. */
  isReadOnly = false

  constructor(list: LuaValue[] = []) {
    this.list = list
    this.#trim()
  }

  static of(fields: Readonly<Record<string, LuaValue>>): LuaTable {
    const table = new LuaTable()
    table.#fields = new Map(Object.entries(fields))
    return table
  }

  get(key: LuaValue): LuaValue {
    return this.#isInList(key, this.list.length) ? this.list[key - 1] : this.#fields?.get(key)
  }

  set(key: LuaValue, value: LuaValue): void {
    const { list } = this
    if (this.#isInList(key, list.length + 1)) {
      list[key - 1] = value
      this.#trim()
      while (this.#fields?.has(list.length + 1)) {
        list.push(this.#fields.get(list.length + 1))
        this.#fields.delete(list.length)
      }
    } else if (value === undefined) this.#fields?.delete(key)
    else this.#fields = (this.#fields ?? new Map()).set(key, value)
  }

  keys(): LuaValue[] {
    return [...this.list.map((_, index) => index + 1), ...(this.#fields?.keys() ?? [])]
  }

  #isInList(key: LuaValue, last: number): key is number {
    return typeof key === 'number' && Number.isInteger(key) && key >= 1 && key <= last
  }

  #trim(): void {
    while (this.list.length > 0 && this.list.at(-1) === undefined) this.list.pop()
  }
}

export interface StepBudget {
  stepsLeft: number
}

/** One run of a script: what it can reach, and what it has spent. */
export class ScriptRun {
  line = 1
  #depth = 0

  /** @param perform runs a command, and returns its reply or throws a `RespError` */
  constructor(
    readonly keys: LuaTable,
    readonly args: LuaTable,
    readonly perform: (words: CommandWords) => RespReply,
    private readonly budget: StepBudget,
  ) {}

  spend(steps: number): void {
    this.budget.stepsLeft -= steps
    if (this.budget.stepsLeft < 0) this.#exceed(`the script takes more than ${scriptStepsMax} steps`)
  }

  /** Charges for work that is linear in a string's length, such as comparing or hashing it. */
  spendOn(value: LuaValue): void {
    if (typeof value === 'string') this.spend(Math.floor(value.length / BYTES_PER_STEP))
  }

  /** Charges for a new string. Call it before building the string. */
  allocate(length: number): void {
    if (length > scriptStringBytesMax) this.#exceed(`a string has more than ${scriptStringBytesMax} bytes`)
    this.spend(Math.ceil(length / BYTES_PER_STEP))
  }

  /** Runs `action` within the depth limit. It needs no `finally`, because an error ends the script. */
  nested<T>(action: () => T): T {
    if (++this.#depth > scriptDepthMax)
      this.#exceed(`calls or tables are nested more than ${scriptDepthMax} deep`)
    const result = action()
    this.#depth--
    return result
  }

  fail(problem: string): never {
    throw new RespError(`ERR user_script:${this.line}: ${problem}`)
  }

  #exceed(limit: string): never {
    throw new RespError(`ERR user_script:${this.line}: ${limit}`, limit)
  }
}

export function isTruthy(value: LuaValue): boolean {
  return value !== undefined && value !== false
}

export function luaTypeOf(value: LuaValue): string {
  if (value instanceof PendingToken) return 'pending token'
  return value === undefined ? 'nil' : value instanceof LuaTable ? 'table' : typeof value
}
