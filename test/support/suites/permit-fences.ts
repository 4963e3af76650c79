import assert from 'node:assert/strict'
import { type FenceStore, StaleTokenError } from '../../../src/client/guards/index.js'

/** In each history, `!` marks the holders that are refused. An `old` holder is one of version 0.1, of either kind. */
const HISTORIES = [
  'permit 9, lock 5, permit 9, lock 5, permit 8!, lock 4!',
  'lock 9, permit 5, lock 9, permit 6, permit 5!',
  'old 7, permit 6!, lock 6!, permit 7',
  'permit 7, old 6!, lock 8, old 7!',
  'permit 5, old 7, permit 5!',
  // The lock overwrites the only trace of the old holder, which may have held the permit.
  'permit 5, old 7, lock 9, permit 5!, permit 8',
  'lock 5, old 7, permit 9, lock 5!, lock 8',
]

/**
 * Permit 0 of `ticket` and the lock `ticket#0` do not refuse each other, and both stay fenced against clients that know only one key.
 *
 * @param raiseOld does what version 0.1 does, and resolves with whether the token was accepted
 */
export async function assertKeepsPermitsApart(
  store: FenceStore,
  raiseOld: (fence: string, token: number) => Promise<boolean>,
): Promise<void> {
  for (const [k, history] of HISTORIES.entries()) {
    const [name, fence] = [`ticket${k}`, `ticket${k}#0`]
    const raise = (kind: string, token: number): Promise<boolean> =>
      store
        .raise(kind === 'lock' ? { names: [fence], token } : { names: [name], token, permitNumbers: [0] })
        .then(
          () => true,
          (error) =>
            error instanceof StaleTokenError && error.fence === fence ? false : Promise.reject(error),
        )
    const seen: string[] = []
    for (const [, kind, token] of history.matchAll(/(\w+) (\d+)/g)) {
      const isAccepted = await (kind === 'old' ? raiseOld(fence, Number(token)) : raise(kind!, Number(token)))
      seen.push(`${kind} ${token}${isAccepted ? '' : '!'}`)
    }
    assert.equal(seen.join(', '), history)
  }
}
