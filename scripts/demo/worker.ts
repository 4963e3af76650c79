import { serve } from '../../src/cli/local-cluster/remote-process.js'
import { connect, type Lock, type LockState } from '../../src/client/index.js'
import type { AccountWrite, WriteResult } from './account.js'

/** A worker: acquires locks with the client library, and writes to the account while it holds them. */

const [addresses, name, ttlMs, account, tls] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
]
const connecting = connect(addresses, { label: name, ttlMs: Number(ttlMs), tls, token: '' })
const held = new Map<string, { lock: Lock; states: LockState[] }>()

const methods = {
  /** Resolves once the worker has a session. */
  session: async () => (await connecting).session.id,

  /** Waits for the lock without a limit. Resolves with its fencing token. */
  async lock(lockName: string): Promise<number> {
    const keeper = await connecting
    const lock = await keeper.lock(lockName)
    const states: LockState[] = [lock.state]
    lock.onStateChange((state) => states.push(state))
    held.set(lockName, { lock, states })
    return lock.token
  },

  /** The current state of the lock handle, and all states that it has had. */
  handle(lockName: string) {
    const { lock, states } = held.get(lockName)!
    return { state: lock.state, token: lock.token, states }
  },

  release: (lockName: string) => held.get(lockName)!.lock.release(),

  async readBalance(lockName: string): Promise<number> {
    const response = await fetch(`${account}?token=${held.get(lockName)!.lock.token}`)
    const { balance } = (await response.json()) as AccountWrite
    return balance
  },

  /**
   * Writes with the token of the lock. Does not check that the lock is still held: the account has to check the token.
   */
  async writeBalance(lockName: string, balance: number): Promise<WriteResult> {
    const write: AccountWrite = { by: name, token: held.get(lockName)!.lock.token, balance }
    const response = await fetch(account, { method: 'PUT', body: JSON.stringify(write) })
    return (await response.json()) as WriteResult
  },
}
export type WorkerMethods = typeof methods

serve(methods)
