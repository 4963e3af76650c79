import type * as Lua from 'luaparse'
import { BINARY_OPERATORS, callValue, getField, setField, UNARY_OPERATORS } from './operators.js'
import { REDIS_LIBRARY } from './redis-library.js'
import { type LuaFrame, type LuaScope, rangeOf, refuseScript } from './scope.js'
import { BASE_LIBRARY, MATH_LIBRARY, STRING_LIBRARY, TABLE_LIBRARY } from './standard-library.js'
import { isTruthy, LuaTable, type LuaValue } from './values.js'

export type Evaluator = (frame: LuaFrame) => LuaValue
type ListEvaluator = (frame: LuaFrame) => readonly LuaValue[]
type LuaCall = Lua.CallExpression | Lua.StringCallExpression | Lua.TableCallExpression

const LIBRARIES = new Map([
  ['redis', REDIS_LIBRARY],
  ['server', REDIS_LIBRARY],
  ['string', STRING_LIBRARY],
  ['table', TABLE_LIBRARY],
  ['math', MATH_LIBRARY],
])

/** Turns expressions into closures. Each closure spends one step of the script's budget. */
export class ExpressionCompiler {
  constructor(
    private readonly scope: LuaScope,
    private readonly compileFunction: (node: Lua.FunctionDeclaration) => Evaluator,
  ) {}

  one(node: Lua.Expression): Evaluator {
    const evaluate = this.scope.inside(node, () => this.#one(node))
    return (frame) => {
      frame.run.spend(1)
      return evaluate(frame)
    }
  }

  /** The last expression contributes all its values, unless it is in parentheses. */
  list(nodes: readonly Lua.Expression[], parent?: Lua.Node): ListEvaluator {
    const last = nodes.at(-1)
    const isOpen = last !== undefined && hasManyValues(last) && !this.#isInParentheses(last, parent)
    const fixed = (isOpen ? nodes.slice(0, -1) : nodes).map((node) => this.one(node))
    if (!isOpen) return (frame) => fixed.map((evaluate) => evaluate(frame))
    const open = this.scope.inside(last, () => this.#all(last))
    return (frame) => fixed.map((evaluate) => evaluate(frame)).concat(open(frame))
  }

  /** Compiles the table and the key of a field access. */
  field(node: Lua.MemberExpression | Lua.IndexExpression): readonly [base: Evaluator, key: Evaluator] {
    if (node.type === 'IndexExpression') return [this.one(node.base), this.one(node.index)]
    const { base, indexer, identifier } = node
    const { name } = identifier
    const isGlobal = base.type === 'Identifier' && this.scope.cellOf(base.name) < 0
    // Reject unknown library members, except `table.unpack`: portable scripts test for it, and it is nil in
    // 5.1.
    if (
      isGlobal &&
      name !== 'unpack' &&
      LIBRARIES.get(base.name)?.get(name) === undefined &&
      LIBRARIES.has(base.name)
    )
      refuseScript(node, unsupported(`${base.name}.${name}`))
    if (indexer === ':' && STRING_LIBRARY.get(name) === undefined) refuseScript(node, unsupported(`:${name}`))
    return [this.one(base), () => name]
  }

  #one(node: Lua.Expression): Evaluator {
    switch (node.type) {
      case 'NilLiteral':
        return () => undefined
      case 'BooleanLiteral':
      case 'NumericLiteral':
      case 'StringLiteral': {
        const { value } = node
        return () => value
      }
      case 'Identifier':
        return this.#variable(node)
      case 'FunctionDeclaration':
        return this.compileFunction(node)
      case 'TableConstructorExpression':
        return this.#table(node)
      case 'UnaryExpression': {
        const [operate, argument] = [UNARY_OPERATORS[node.operator]!, this.one(node.argument)]
        return (frame) => operate(argument(frame), frame.run)
      }
      case 'BinaryExpression': {
        const [operate, left, right] = [
          BINARY_OPERATORS[node.operator]!,
          this.one(node.left),
          this.one(node.right),
        ]
        return (frame) => operate(left(frame), right(frame), frame.run)
      }
      case 'LogicalExpression': {
        const [stopsAt, left, right] = [node.operator === 'or', this.one(node.left), this.one(node.right)]
        return (frame) => {
          const value = left(frame)
          return isTruthy(value) === stopsAt ? value : right(frame)
        }
      }
      case 'MemberExpression':
      case 'IndexExpression': {
        const [base, key] = this.field(node)
        return (frame) => getField(base(frame), key(frame), frame.run)
      }
      default: {
        const all = this.#all(node)
        return (frame) => all(frame)[0]
      }
    }
  }

  #all(node: LuaCall | Lua.VarargLiteral): ListEvaluator {
    if (node.type === 'VarargLiteral')
      return ({ run, varargs }) => {
        run.spend(1 + varargs.length)
        return varargs
      }
    const args =
      node.type === 'CallExpression'
        ? this.list(node.arguments, node)
        : this.list([node.type === 'StringCallExpression' ? node.argument : node.arguments])
    if (node.base.type !== 'MemberExpression' || node.base.indexer === '.') {
      const callee = this.one(node.base)
      return (frame) => callValue(callee(frame), args(frame), frame.run)
    }
    const [base, key] = this.field(node.base)
    return (frame) => {
      const self = base(frame)
      return callValue(getField(self, key(frame), frame.run), [self, ...args(frame)], frame.run)
    }
  }

  #variable(node: Lua.Identifier): Evaluator {
    const { name } = node
    const cell = this.scope.cellOf(name)
    if (cell >= 0) return ({ cells }) => cells[cell]!.value
    if (name === 'KEYS') return ({ run }) => run.keys
    if (name === 'ARGV') return ({ run }) => run.args
    const value = LIBRARIES.get(name) ?? BASE_LIBRARY.get(name) ?? refuseScript(node, unsupported(name))
    return () => value
  }

  #table(node: Lua.TableConstructorExpression): Evaluator {
    const { fields } = node
    const last = fields.at(-1)
    const tail = this.list(last?.type === 'TableValue' ? [last.value] : [], node)
    const others = (last?.type === 'TableValue' ? fields.slice(0, -1) : fields).map((field) => {
      const value = this.one(field.value)
      if (field.type === 'TableValue') return { value }
      if (field.type === 'TableKey') return { key: this.one(field.key), value }
      const { name } = field.key
      return { key: () => name, value }
    })
    return (frame) => {
      const list: LuaValue[] = []
      const keyed: [LuaValue, LuaValue][] = []
      for (const { key, value } of others)
        if (key === undefined) list.push(value(frame))
        else keyed.push([key(frame), value(frame)])
      const table = new LuaTable(list.concat(tail(frame)))
      const { length } = table.list
      // A positional value overrides an explicit key with the same index.
      for (const [key, value] of keyed)
        if (!(Number.isInteger(key) && (key as number) >= 1 && (key as number) <= length))
          setField(table, key, value, frame.run)
      return table
    }
  }

  /**
   * The syntax tree omits parentheses, so this counts the closing ones between the end of `last` and the end
   * of its parent.
   */
  #isInParentheses(last: Lua.Node, parent: Lua.Node | undefined): boolean {
    if (parent === undefined) return false
    const closing = this.scope.code.slice(rangeOf(last)[1], rangeOf(parent)[1]).split(')').length - 1
    return closing > (parent.type === 'CallExpression' ? 1 : 0)
  }
}

function hasManyValues(node: Lua.Expression): node is LuaCall | Lua.VarargLiteral {
  return node.type === 'VarargLiteral' || node.type.endsWith('CallExpression')
}

function unsupported(name: string): string {
  return `'${name.slice(0, 64)}' is not supported. This is Lockkeeper, which runs only the Lua that locks need`
}
