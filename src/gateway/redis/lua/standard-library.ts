/**
 * The part of Lua's standard library that lock scripts use. It omits patterns, whose running time the step
 * counter could not bound.
 */
import { PendingToken, RespError } from '../resp/reply.js'
import { numberIn, stringIn, wholePart } from './numbers.js'
import { isTruthy, type LuaFunction, LuaTable, type LuaValue, luaTypeOf, type ScriptRun } from './values.js'

/** The arguments of a call, counted from 1, with Lua's conversions. */
export class LuaArguments {
  constructor(
    readonly values: readonly LuaValue[],
    readonly run: ScriptRun,
  ) {}

  any(place: number): LuaValue {
    const value = this.values[place - 1]
    if (value instanceof PendingToken)
      this.run.fail(
        'the token of a key that this script takes is not drawn yet; the script can only return it',
      )
    return place <= this.values.length ? value : this.#refuse(place, 'value')
  }

  string(place: number, otherwise?: string): string {
    return stringIn(this.values[place - 1] ?? otherwise) ?? this.#refuse(place, 'string')
  }

  number(place: number, otherwise?: number): number {
    return numberIn(this.values[place - 1] ?? otherwise, this.run) ?? this.#refuse(place, 'number')
  }

  integer(place: number, otherwise?: number): number {
    return Number(wholePart(this.number(place, otherwise)) ?? this.#refuse(place, 'integer'))
  }

  table(place: number): LuaTable {
    const value = this.values[place - 1]
    return value instanceof LuaTable ? value : this.#refuse(place, 'table')
  }

  changedTable(place: number): LuaTable {
    const table = this.table(place)
    if (table.isReadOnly) this.run.fail('Attempt to modify a readonly table')
    return table
  }

  /**
   * Charges the step budget for a string that is already built. This is safe only if the string is no longer
   * than an argument.
   */
  made(text: string): [string] {
    this.run.allocate(text.length)
    return [text]
  }

  #refuse(place: number, expected: string): never {
    return this.run.fail(
      `bad argument #${place} (${expected} expected, got ${luaTypeOf(this.values[place - 1])})`,
    )
  }
}

type Builtin = (args: LuaArguments) => readonly LuaValue[]

export function libraryOf(members: Readonly<Record<string, Builtin | number>>): LuaTable {
  const library = new LuaTable()
  for (const [name, member] of Object.entries(members))
    library.set(
      name,
      typeof member === 'number' ? member : (args, run) => member(new LuaArguments(args, run)),
    )
  library.isReadOnly = true
  return library
}

function valuesOf(args: LuaArguments, first: number, last: number): LuaValue[] {
  const table = args.table(1)
  const length = Math.max(0, last - first + 1)
  args.run.spend(length)
  return Array.from({ length }, (_, index) => table.get(first + index))
}

const extreme =
  (beats: (a: number, b: number) => boolean): Builtin =>
  (args) => [
    args.values
      .map((_, index) => args.number(index + 1))
      .reduce((best, number) => (beats(number, best) ? number : best), args.number(1)),
  ]

const inCase =
  (letters: RegExp, change: (text: string) => string): Builtin =>
  (args) => {
    args.run.spend(args.string(1).length)
    return args.made(args.string(1).replace(letters, change))
  }

export const STRING_LIBRARY = libraryOf({
  len: (args) => [args.string(1).length],
  lower: inCase(/[A-Z]+/g, (text) => text.toLowerCase()),
  upper: inCase(/[a-z]+/g, (text) => text.toUpperCase()),
  sub(args) {
    const text = args.string(1)
    const placeOf = (place: number): number => (place < 0 ? Math.max(0, text.length + place + 1) : place)
    return args.made(text.slice(Math.max(1, placeOf(args.integer(2))) - 1, placeOf(args.integer(3, -1))))
  },
})

export const TABLE_LIBRARY = libraryOf({
  getn: (args) => [args.table(1).list.length],
  insert(args) {
    const { values, run } = args
    const table = args.table(1)
    const end = args.changedTable(1).list.length + 1
    if (values.length !== 2 && values.length !== 3) run.fail("wrong number of arguments to 'insert'")
    const place = values.length === 2 ? end : args.integer(2)
    run.spend(Math.max(0, end - place))
    for (let key = end; key > place; key--) table.set(key, table.get(key - 1))
    table.set(place, values.at(-1))
    return []
  },
  remove(args) {
    const table = args.table(1)
    const last = args.changedTable(1).list.length
    const place = args.integer(2, last)
    if (place < 1 || place > last) return []
    const removed = table.get(place)
    args.run.spend(last - place)
    for (let key = place; key < last; key++) table.set(key, table.get(key + 1))
    table.set(last, undefined)
    return [removed]
  },
  concat(args) {
    const separator = args.string(2, '')
    const parts = valuesOf(args, args.integer(3, 1), args.integer(4, args.table(1).list.length)).map(
      (value) =>
        stringIn(value) ?? args.run.fail(`invalid value (${luaTypeOf(value)}) in table for 'concat'`),
    )
    args.run.allocate(parts.reduce((sum, { length }) => sum + length + separator.length, 0))
    return [parts.join(separator)]
  },
})

export const MATH_LIBRARY = libraryOf({
  abs: (args) => [Math.abs(args.number(1))],
  ceil: (args) => [Math.ceil(args.number(1))],
  floor: (args) => [Math.floor(args.number(1))],
  max: extreme((a, b) => a > b),
  min: extreme((a, b) => a < b),
  huge: Number.POSITIVE_INFINITY,
})

const nextInList: LuaFunction = (values, run) => {
  const args = new LuaArguments(values, run)
  const key = args.integer(2) + 1
  const value = args.table(1).get(key)
  return value === undefined ? [] : [key, value]
}

export const BASE_LIBRARY = libraryOf({
  type: (args) => [luaTypeOf(args.any(1))],
  tonumber(args) {
    if (args.integer(2, 10) !== 10) args.run.fail("'tonumber' supports only base 10")
    return [numberIn(args.any(1), args.run)]
  },
  tostring(args) {
    const value = args.any(1)
    return [stringIn(value) ?? (typeof value === 'boolean' ? String(value) : luaTypeOf(value))]
  },
  unpack: (args) => valuesOf(args, args.integer(2, 1), args.integer(3, args.table(1).list.length)),
  ipairs: (args) => [nextInList, args.table(1), 0],
  pairs(args) {
    const table = args.table(1)
    const keys = table.keys().reverse()
    args.run.spend(keys.length)
    const next: LuaFunction = () => {
      while (keys.length > 0 && table.get(keys.at(-1)) === undefined) keys.pop()
      return keys.length === 0 ? [] : [keys.at(-1), table.get(keys.pop())]
    }
    return [next, table, undefined]
  },
  assert: (args) =>
    isTruthy(args.any(1)) ? args.values : args.run.fail(args.string(2, 'assertion failed!')),
  error({ values: [value], run }) {
    const text = value instanceof LuaTable ? value.get('err') : undefined
    if (typeof text === 'string') throw new RespError(text)
    return run.fail(stringIn(value) ?? 'unknown error')
  },
})
