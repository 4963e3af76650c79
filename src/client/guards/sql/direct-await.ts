import type { TransactionWork } from './sql-driver.js'

/**
 * Acts like `library(work)`, but awaits the work directly. The async stack trace then leads from the work to
 * our caller, whatever the library does with its promises. `@Lock` needs that trace to lend its lock.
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
      // Wrap `resolve`, because the stack trace would otherwise follow the library's promise.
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
