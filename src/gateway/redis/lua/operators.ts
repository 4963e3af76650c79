import { numberIn, stringIn } from './numbers.js'
import { STRING_LIBRARY } from './standard-library.js'
import { isTruthy, LuaTable, type LuaValue, luaTypeOf, type ScriptRun } from './values.js'

type BinaryOperator = (left: LuaValue, right: LuaValue, run: ScriptRun) => LuaValue

const operand = (value: LuaValue, run: ScriptRun): number =>
  numberIn(value, run) ?? run.fail(`attempt to perform arithmetic on a ${luaTypeOf(value)} value`)

const arithmetic =
  (compute: (left: number, right: number) => number): BinaryOperator =>
  (left, right, run) =>
    compute(operand(left, run), operand(right, run))

const comparison =
  (compare: (left: number | string, right: number | string) => boolean): BinaryOperator =>
  (left, right, run) => {
    if (typeof left !== typeof right || (typeof left !== 'number' && typeof left !== 'string'))
      return run.fail(`attempt to compare ${luaTypeOf(left)} with ${luaTypeOf(right)}`)
    run.spendOn(left)
    return compare(left, right as typeof left)
  }

const equals: BinaryOperator = (left, right, run) => {
  run.spendOn(left)
  return left === right
}

const concatenate: BinaryOperator = (left, right, run) => {
  const part = (value: LuaValue): string =>
    stringIn(value) ?? run.fail(`attempt to concatenate a ${luaTypeOf(value)} value`)
  const [first, second] = [part(left), part(right)]
  run.allocate(first.length + second.length)
  return first + second
}

export const BINARY_OPERATORS: Readonly<Record<string, BinaryOperator>> = {
  '+': arithmetic((a, b) => a + b),
  '-': arithmetic((a, b) => a - b),
  '*': arithmetic((a, b) => a * b),
  '/': arithmetic((a, b) => a / b),
  '%': arithmetic((a, b) => a - Math.floor(a / b) * b),
  '^': arithmetic((a, b) => a ** b),
  '<': comparison((a, b) => a < b),
  '<=': comparison((a, b) => a <= b),
  '>': comparison((a, b) => a > b),
  '>=': comparison((a, b) => a >= b),
  '==': equals,
  '~=': (left, right, run) => !equals(left, right, run),
  '..': concatenate,
}

export const UNARY_OPERATORS: Readonly<Record<string, (value: LuaValue, run: ScriptRun) => LuaValue>> = {
  not: (value) => !isTruthy(value),
  '-': (value, run) => -operand(value, run),
  '#': (value, run) => {
    if (typeof value === 'string') return value.length
    if (value instanceof LuaTable) return value.list.length
    return run.fail(`attempt to get length of a ${luaTypeOf(value)} value`)
  },
}

export function getField(base: LuaValue, key: LuaValue, run: ScriptRun): LuaValue {
  run.spendOn(key)
  if (base instanceof LuaTable) return base.get(key)
  if (typeof base === 'string') return STRING_LIBRARY.get(key)
  return run.fail(`attempt to index a ${luaTypeOf(base)} value`)
}

export function setField(base: LuaValue, key: LuaValue, value: LuaValue, run: ScriptRun): void {
  if (!(base instanceof LuaTable)) return run.fail(`attempt to index a ${luaTypeOf(base)} value`)
  if (base.isReadOnly) run.fail('Attempt to modify a readonly table')
  if (key === undefined || Number.isNaN(key)) run.fail(`table index is ${key === undefined ? 'nil' : 'NaN'}`)
  run.spendOn(key)
  base.set(key, value)
}

export function callValue(callee: LuaValue, args: readonly LuaValue[], run: ScriptRun): readonly LuaValue[] {
  if (typeof callee !== 'function') return run.fail(`attempt to call a ${luaTypeOf(callee)} value`)
  const results = run.nested(() => callee(args, run))
  run.spend(1 + results.length)
  return results
}
