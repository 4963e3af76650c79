import { ClaimMode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const HOLDERS = 1_000
const BURST = 500
const DURATION_MS = 15_000

export const attack: Attack = {
  summary: `a session at each node sends acquires whose search for a deadlock looks at ${HOLDERS} holders`,
  run: async (cluster) => {
    const searches = await Promise.all(cluster.clientAddresses.map(search))
    return { searches: searches.reduce((sum, count) => sum + count) }
  },
}

/** Resolves with the number of searches. Each is refused or times out at once, so the state does not grow. */
async function search(address: string): Promise<number> {
  const client = http2To(address)
  const attached = await AttackStream.open(client)
  const names = [`searched/${address}`]
  attached.send(
    Array.from({ length: HOLDERS }, (_, k) =>
      acquire(k, 1, names, { mode: ClaimMode.SHARED, owner: `${k}` }),
    ),
  )
  const options = { owner: `${HOLDERS - 10}`, waitMs: 1 }
  const endMs = performance.now() + DURATION_MS
  for (let seq = 1; performance.now() < endMs && !attached.isEnded; seq++) {
    // Two bursts are in progress, each in slots of its own.
    const firstSlot = HOLDERS + (seq % 2) * BURST
    attached.send(Array.from({ length: BURST }, (_, k) => acquire(firstSlot + k, seq, names, options)))
    await attached.until(() => attached.answered >= HOLDERS + (seq - 1) * BURST)
  }
  client.destroy()
  return attached.answered - HOLDERS
}
