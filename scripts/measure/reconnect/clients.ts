import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '../../../src/cli/local-cluster/remote-process.js'
import { ConnectError, connect, type Keeper, type Lock } from '../../../src/client/index.js'

/** A process with some of the clients. Each has a session and a lock. */

interface LockingClient {
  readonly keeper: Keeper
  readonly lock: Lock
}

/** Clients that connect at the same time. */
const AT_ONCE = 50
const POLL_MS = 100

const [addresses, name, tls, ttlMs] = process.argv.slice(2) as [string, string, string, string]
const clients: LockingClient[] = []
let moves = 0

async function connectOne(number: number): Promise<void> {
  const keeper = await connect(addresses, { ttlMs: Number(ttlMs), tls })
  keeper.onEvent(({ kind }) => {
    if (kind === 'moved') moves++
  })
  clients.push({ keeper, lock: await keeper.lock(`${name}/${number}`) })
}

const methods = {
  /** Resolves with the number of sessions. Once the cluster refuses some, all the others ask at the same time. */
  async connect(count: number): Promise<number> {
    let begun = 0
    const opener = async (): Promise<void> => {
      try {
        while (begun < count) await connectOne(begun++)
      } catch (error) {
        if (!(error instanceof ConnectError)) throw error
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, opener))
    await Promise.all(Array.from({ length: count - begun }, opener))
    return clients.length
  },

  moves: (): number => moves,

  /** How many clients are connected to this node. */
  countAt: (address: string): number =>
    clients.filter(({ keeper }) => keeper.session.address === address).length,

  /** Resolves when all are connected to other nodes than this one, or have lost their lock. */
  async areAway(failed: string): Promise<void> {
    const isAway = ({ keeper: { session }, lock }: LockingClient): boolean =>
      lock.state === 'lost' || (session.address !== undefined && session.address !== failed)
    while (!clients.every(isAway)) await sleep(POLL_MS)
  },

  locksLost: (): number => clients.filter(({ lock }) => lock.state === 'lost').length,
}
export type ClientsMethods = typeof methods

serve(methods)
