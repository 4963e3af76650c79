import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper } from '../../../src/client/index.js'
import type { Attack } from '../attack.js'

const SESSIONS = 8
const TAKERS = 2_048
const LOCKS_MAX = 300_000
/** A worker that has been refused for this long gives up. */
const WAIT_MS = 20_000
const TIMEOUT_MS = 120_000

/** With a heap as Node.js has it in a container of 512 MiB. */
export const attack: Attack = {
  summary: `one client acquires up to ${LOCKS_MAX} locks from nodes with a heap of 256 MiB`,
  nodeEnv: { NODE_OPTIONS: '--max-old-space-size=256' },
  run: async (cluster) => {
    const keepers = await Promise.all(
      Array.from({ length: SESSIONS }, () => connect(cluster.addresses, { ttlMs: 60_000 })),
    )
    const taken = { locks: 0 }
    const takers = Array.from({ length: TAKERS }, (_, k) => take(keepers[k % SESSIONS]!, k, taken))
    await Promise.race([Promise.all(takers), sleep(TIMEOUT_MS, undefined, { ref: false })])
    const nodesRunning = cluster.nodes.filter(({ isRunning }) => isRunning).length
    await Promise.race([
      Promise.all(keepers.map((keeper) => keeper.close())),
      sleep(WAIT_MS, undefined, { ref: false }),
    ])
    return { locks: taken.locks, nodesRunning }
  },
}

async function take(keeper: Keeper, taker: number, taken: { locks: number }): Promise<void> {
  try {
    for (let k = 0; taken.locks < LOCKS_MAX; k++) {
      await keeper.lock(`endless/${taker}/${k}`, { waitMs: WAIT_MS })
      taken.locks++
    }
  } catch {
    // Refused, or the nodes are down: no more locks can be acquired.
  }
}
