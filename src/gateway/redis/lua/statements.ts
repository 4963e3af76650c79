import type * as Lua from 'luaparse'
import { type Evaluator, ExpressionCompiler } from './expressions.js'
import { numberIn } from './numbers.js'
import { callValue, setField } from './operators.js'
import { type LuaFrame, type LuaScope, lineOf, refuseScript } from './scope.js'
import { isTruthy, type LuaValue } from './values.js'

const BREAK = Symbol('break')
const NOTHING: readonly LuaValue[] = []

/** How a statement ends: normally, with `break`, or with the values of `return`. */
type BlockExit = undefined | typeof BREAK | readonly LuaValue[]
type Executor = (frame: LuaFrame) => BlockExit
/** Evaluates the left side of an assignment, and returns the function that stores the value. */
type AssignmentTarget = (frame: LuaFrame) => (value: LuaValue) => void

/**
 * Turns statements into closures. Each spends a step when it runs, and so does each block, even an empty one.
 */
export class StatementCompiler {
  readonly #scope: LuaScope
  readonly #expressions: ExpressionCompiler

  constructor(scope: LuaScope) {
    this.#scope = scope
    this.#expressions = new ExpressionCompiler(scope, (node) => this.#function(node))
  }

  body(node: Lua.Chunk | Lua.FunctionDeclaration): (frame: LuaFrame) => readonly LuaValue[] {
    const execute = this.#block(node)
    return (frame) => afterLoop(execute(frame)) ?? NOTHING
  }

  #block(node: Lua.Node & { body: Lua.Statement[] }): Executor {
    return this.#scope.inside(node, () => this.#sequence(node.body))
  }

  #sequence(nodes: readonly Lua.Statement[]): Executor {
    const statements = nodes.map((node) => ({ line: lineOf(node), execute: this.#statement(node) }))
    return (frame) => {
      frame.run.spend(1)
      for (const { line, execute } of statements) {
        frame.run.line = line
        frame.run.spend(1)
        const exit = execute(frame)
        if (exit !== undefined) return exit
      }
      return undefined
    }
  }

  #statement(node: Lua.Statement): Executor {
    switch (node.type) {
      case 'LocalStatement': {
        const values = this.#expressions.list(node.init, node)
        const bind = this.#declare(node.variables)
        return (frame) => bind(frame, values(frame))
      }
      case 'AssignmentStatement':
        return this.#assignment(node.variables, this.#expressions.list(node.init, node))
      case 'FunctionDeclaration': {
        const name = node.identifier!
        const bind = this.#declare(node.isLocal ? [name as Lua.Identifier] : [])
        const create = this.#function(node)
        const assign = this.#assignment([name], (frame) => [create(frame)])
        return (frame) => bind(frame, NOTHING) ?? assign(frame)
      }
      case 'CallStatement': {
        const call = this.#expressions.one(node.expression)
        return (frame) => void call(frame)
      }
      case 'ReturnStatement':
        return this.#expressions.list(node.arguments, node)
      case 'BreakStatement':
        return () => BREAK
      case 'DoStatement':
        return this.#block(node)
      case 'IfStatement':
        return this.#if(node)
      case 'WhileStatement':
        return this.#while(node)
      case 'RepeatStatement':
        return this.#scope.inside(node, () => this.#repeat(node))
      case 'ForNumericStatement':
        return this.#scope.inside(node, () => this.#numericFor(node))
      case 'ForGenericStatement':
        return this.#scope.inside(node, () => this.#genericFor(node))
      default:
        return refuseScript(node, 'goto is not supported')
    }
  }

  /**
   * Returns the function that gives the variables new cells, so that closures of an earlier iteration keep
   * theirs.
   */
  #declare(
    variables: readonly Lua.Identifier[],
  ): (frame: LuaFrame, values: readonly LuaValue[]) => undefined {
    const first = this.#scope.size
    for (const variable of variables) this.#scope.declare(variable.name, variable)
    const count = variables.length
    return ({ run, cells }, values) => {
      run.spend(count)
      for (let index = 0; index < count; index++) cells[first + index] = { value: values[index] }
      return undefined
    }
  }

  #assignment(
    variables: Lua.AssignmentStatement['variables'],
    evaluate: (frame: LuaFrame) => readonly LuaValue[],
  ): Executor {
    const targets = variables.map((variable) => this.#target(variable))
    return (frame) => {
      frame.run.spend(targets.length)
      const stores = targets.map((target) => target(frame))
      const values = evaluate(frame)
      for (let index = stores.length - 1; index >= 0; index--) stores[index]!(values[index])
      return undefined
    }
  }

  #target(node: Lua.AssignmentStatement['variables'][number]): AssignmentTarget {
    if (node.type !== 'Identifier') {
      const [base, key] = this.#expressions.field(node)
      return (frame) => {
        const [table, field] = [base(frame), key(frame)]
        return (value) => setField(table, field, value, frame.run)
      }
    }
    const cell = this.#scope.cellOf(node.name)
    if (cell < 0)
      refuseScript(node, `'${node.name.slice(0, 64)}' is a global variable; declare it with "local"`)
    return (frame) => (value) => {
      frame.cells[cell]!.value = value
    }
  }

  #function(node: Lua.FunctionDeclaration): Evaluator {
    if (node.identifier?.type === 'MemberExpression' && node.identifier.indexer === ':')
      refuseScript(node, 'methods are not supported')
    const visible = this.#scope.size
    const named = node.parameters.filter((parameter) => parameter.type === 'Identifier')
    const count = named.length
    const [bind, body] = this.#scope.inside(node, () => [this.#declare(named), this.body(node)] as const)
    return (outer) => {
      outer.run.spend(visible)
      const captured = outer.cells.slice(0, visible)
      return (args, run) => {
        run.spend(visible)
        const frame = { run, cells: captured.slice(), varargs: args.slice(count) }
        bind(frame, args)
        return body(frame)
      }
    }
  }

  #if({ clauses }: Lua.IfStatement): Executor {
    const branches = clauses.map((clause) => ({
      test: clause.type === 'ElseClause' ? () => true : this.#expressions.one(clause.condition),
      body: this.#block(clause),
    }))
    return (frame) => branches.find(({ test }) => isTruthy(test(frame)))?.body(frame)
  }

  #while(node: Lua.WhileStatement): Executor {
    const [test, body] = [this.#expressions.one(node.condition), this.#block(node)]
    return (frame) => {
      let exit: BlockExit
      while (exit === undefined && isTruthy(test(frame))) exit = body(frame)
      return afterLoop(exit)
    }
  }

  #repeat(node: Lua.RepeatStatement): Executor {
    const [body, test] = [this.#sequence(node.body), this.#expressions.one(node.condition)]
    return (frame) => {
      let exit = body(frame)
      while (exit === undefined && !isTruthy(test(frame))) exit = body(frame)
      return afterLoop(exit)
    }
  }

  #numericFor(node: Lua.ForNumericStatement): Executor {
    const bounds = [node.start, node.end, node.step].map((bound) =>
      bound === null ? () => 1 : this.#expressions.one(bound),
    )
    const [bind, body] = [this.#declare([node.variable]), this.#sequence(node.body)]
    return (frame) => {
      const [start, end, step] = bounds.map(
        (bound) => numberIn(bound(frame), frame.run) ?? frame.run.fail("the bounds of 'for' must be numbers"),
      ) as [number, number, number]
      let exit: BlockExit
      for (let value = start; exit === undefined && (step > 0 ? value <= end : value >= end); value += step)
        exit = bind(frame, [value]) ?? body(frame)
      return afterLoop(exit)
    }
  }

  #genericFor(node: Lua.ForGenericStatement): Executor {
    const begin = this.#expressions.list(node.iterators)
    const [bind, body] = [this.#declare(node.variables), this.#sequence(node.body)]
    return (frame) => {
      let [next, state, control] = begin(frame)
      let exit: BlockExit
      while (exit === undefined) {
        const values = callValue(next, [state, control], frame.run)
        control = values[0]
        exit = control === undefined ? BREAK : (bind(frame, values) ?? body(frame))
      }
      return afterLoop(exit)
    }
  }
}

function afterLoop(exit: BlockExit): readonly LuaValue[] | undefined {
  return exit === BREAK ? undefined : exit
}
