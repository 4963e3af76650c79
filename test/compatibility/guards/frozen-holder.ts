import assert from 'node:assert/strict'
import { RemoteProcess } from '../../../src/cli/local-cluster/remote-process.js'
import type { FencedClaim } from '../../../src/client/guards/index.js'
import type { Served } from '../../unit/client/served.js'
import type { AccountHolderMethods } from './account-holder.js'
import { type AccountKind, openAccount } from './accounts.js'

export const claim = (token: number, names = ['account']): FencedClaim => ({ names, token })

/** Stops a holder with SIGSTOP between its read and its write, until its session has expired and the next holder has written. */
export async function assertRefusesFrozenHolder(
  served: Served,
  kind: AccountKind,
  url: string,
): Promise<void> {
  await using frozen = new RemoteProcess<AccountHolderMethods>(
    'the holder',
    new URL('./account-holder.js', import.meta.url),
    [],
  )
  await frozen.call('read', served.address, kind, url)
  frozen.freeze()
  const { withdraw, close } = await openAccount(kind, url)
  try {
    await using keeper = await served.connect({ ttlMs: 60_000 })
    const lock = await keeper.lock('account')
    assert.equal(await withdraw(lock, 30), 70)
    frozen.resume()
    assert.match(await frozen.call('write'), /(StaleTokenError|FAILED_PRECONDITION): .* holder of "account"/)
    assert.equal(await withdraw(lock, 0), 70)
  } finally {
    await close?.()
  }
}
