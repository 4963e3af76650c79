import { RefusedError } from '../../errors.js'

/**
 * Runs `work` with a view of the transaction whose methods throw once `work` has ended. A task can outlive it, as the others of
 * a `Promise.all` do when one fails. Their statements would be committed unchecked, or become part of the next transaction on
 * the connection.
 */
export async function runScoped<Transaction, T>(
  transaction: Transaction,
  work: (transaction: Transaction) => T | PromiseLike<T>,
): Promise<T> {
  let hasEnded = false
  const methods: ProxyHandler<() => unknown> = {
    apply(method, _, args) {
      if (!hasEnded) return Reflect.apply(method, transaction, args)
      throw new RefusedError(
        'INVALID',
        'the transaction has ended; await all of its statements inside guard.transaction()',
      )
    },
  }
  const view = new Proxy(Object(transaction), {
    get(target, key) {
      const value = target[key]
      return typeof value === 'function' && key !== 'constructor' ? new Proxy(value, methods) : value
    },
  })
  try {
    return await work(view)
  } finally {
    hasEnded = true
  }
}
