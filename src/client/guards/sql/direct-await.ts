import type { TransactionWork } from './sql-driver.js'

/**
 * Is like `library(work)`, but awaits the work here and passes its outcome on. So an asynchronous stack trace leads from the work to our
 * caller, whatever the library does with its promises. `@Lock` needs that to lend its lock.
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
      // The library repeats the work, or has settled already.
      if (onBegun === undefined) return working
      // With `resolve` itself as the handler, the trace would follow the library's promise.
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
