import type { TransactionWork } from './sql-driver.js'

/**
 * Acts like `library(work)`, but awaits the work directly, so that the work's async stack trace reaches our
 * caller. The NestJS `@Lock` reads that trace to let a nested call share its caller's lock.
 */
export async function awaitDirectly<Transaction>(
  library: (work: TransactionWork<Transaction>) => PromiseLike<unknown>,
  work: TransactionWork<Transaction>,
): Promise<void> {
  let onBegun: ((passOn?: () => Promise<void>) => void) | undefined
  const begun = new Promise<(() => Promise<void>) | undefined>((resolve) => {
    onBegun = (passOn) => {
      onBegun = undefined
      resolve(passOn)
    }
  })
  const ended = Promise.resolve(
    library((transaction) => {
      const working = work(transaction)
      // `onBegun` is cleared if the library is repeating the work, or has already settled.
      if (onBegun === undefined) return working
      // Pass an arrow function instead of `resolve` itself, or the async stack trace would follow the
      // library's promise.
      return new Promise((resolve, reject) =>
        onBegun?.(() => working.then((value) => resolve(value), reject)),
      )
    }),
  )
  void Promise.allSettled([ended]).then(() => onBegun?.())
  const passOn = await begun
  await passOn?.()
  await ended
}
