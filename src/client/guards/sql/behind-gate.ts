import type { StatementGate } from './statement-gate.js'

type Admitting = Pick<StatementGate, 'admit'> &
  Partial<Pick<StatementGate, 'sentEnding' | 'noteEnd' | 'noteError'>>
type HandleMethod = (...args: unknown[]) => unknown

/** Methods whose first argument is a statement: a string, or an object with `text` (pg) or `sql` (mysql2). */
const TAKES_SQL = /^(query|execute|exec|prepare)$/
/** Methods that send a statement, and report its outcome through a callback or promise. */
const SENDS = /^(query|execute)$/
/** The methods of mysql2 that end a transaction. */
const ENDS = /^(commit|rollback|beginTransaction|changeUser|reset)$/
const SENDS_NOTHING = /^(promise|escape\w*|format|on|once|off|emit|(add|remove)Listener)$/
/** Methods whose results can send statements too. */
const RETURNS_HANDLE = /^(promise|prepare|iterate|transaction|createTagStore)$/
/** Properties that lead to another handle on the same connection. */
const LEADS_TO_HANDLE = /^(connection|statement|database|db)$/

/**
 * Wraps a pg, mysql2 or SQLite connection, so that it and its prepared statements ask the gate before each
 * call. The wrapper's `release` does nothing, because the guard releases the connection.
 */
export function behindGate<Handle>(handle: Handle, gate: Admitting, takesSql = true): Handle {
  if (Object(handle) !== handle) return handle
  const real = handle as Record<string | symbol, unknown>
  const call = (key: string, method: HandleMethod, self: unknown, args: unknown[]): unknown => {
    if (key === 'release') return undefined
    try {
      if (ENDS.test(key)) gate.admit(key)
      else if (!SENDS_NOTHING.test(key)) gate.admit(textOf(args[0], takesSql && TAKES_SQL.test(key)))
    } catch (error) {
      return refuse(real, key, args, error)
    }
    if (gate.sentEnding !== undefined && !SENDS_NOTHING.test(key))
      return observe(method.bind(self), args, (error) => gate.noteEnd?.(error))
    if (gate.noteError !== undefined && SENDS.test(key))
      return observe(method.bind(self), args, (error) => gate.noteError?.(error))
    const wrap = (value: unknown) => behindGate(value, gate, key === 'promise')
    const callback = args.at(-1)
    if (key === 'prepare' && typeof callback === 'function')
      args[args.length - 1] = (error: unknown, statement: unknown) => callback(error, wrap(statement))
    const result = Reflect.apply(method, self, args)
    if (result === real) return view
    if (!RETURNS_HANDLE.test(key)) return result
    if (!(result instanceof Promise)) return wrap(result)
    return key === 'prepare' ? result.then(wrap) : result
  }
  // The proxy's target is a dummy, because a proxy must return its target's read-only properties unwrapped.
  const view: Handle = new Proxy(typeof real === 'function' ? () => undefined : Object.create(real), {
    get(_, key) {
      const value = real[key]
      if (typeof value !== 'function' || key === 'constructor')
        return LEADS_TO_HANDLE.test(String(key)) ? behindGate(value, gate) : value
      return new Proxy(value, {
        apply: (method, _, args) => call(String(key), method as HandleMethod, real, args),
      })
    },
    set: (_, key, value) => Reflect.set(real, key, value),
    apply: (_, self, args) => call('', handle as HandleMethod, self, args),
  })
  return view
}

/**
 * Calls `method`. If it takes a callback or returns a promise, `onEnd` sees the outcome before the caller
 * does.
 */
function observe(method: HandleMethod, args: unknown[], onEnd: (error?: unknown) => void): unknown {
  const callback = args.at(-1)
  if (typeof callback === 'function')
    return method(...args.slice(0, -1), function (this: unknown, error: unknown, ...results: unknown[]) {
      onEnd(error)
      return callback.call(this, error, ...results)
    })
  const result = method(...args) as PromiseLike<unknown> | undefined
  // Without a callback, mysql2 returns an emitter whose `then` throws.
  if (typeof result?.then !== 'function' || 'emit' in result) return result
  return result.then(
    (value) => {
      onEnd()
      return value
    },
    (error) => {
      onEnd(error)
      throw error
    },
  )
}

/** Returns the SQL text in an argument, if any. A tagged template counts as SQL for every method. */
function textOf(argument: unknown, takesSql: boolean): string | undefined {
  const { text, sql, raw } = Object(argument)
  if (Array.isArray(argument) && Array.isArray(raw)) return argument.join('?')
  return takesSql ? [argument, text, sql].find((value) => typeof value === 'string') : undefined
}

/** Reports the error as the caller expects: to its callback, as a rejection, or by throwing. */
function refuse(handle: object, key: string, args: unknown[], error: unknown): unknown {
  const callback = args.at(-1)
  if (!SENDS.test(key) && !ENDS.test(key)) throw error
  if (typeof callback === 'function') return process.nextTick(callback, error)
  const returnsStream = 'promise' in handle || 'submit' in Object(args[0])
  if (returnsStream) throw error
  return Promise.reject(error)
}
