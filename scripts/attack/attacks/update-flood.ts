import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { AttackStream, acquire, http2To, update } from '../attached.js'
import type { Attack } from '../attack.js'

/** Their data is nearly all that the cluster keeps. */
const LOCKS = 1_300
const AT_ONCE = 128
const ATTACK_MS = 40_000
/** As large as data may be. It does not compress well. */
const DATA = randomBytes(12 * 1024).toString('base64')

export const attack: Attack = {
  summary: `one session at each node rewrites the data of ${LOCKS} locks again and again`,
  run: async (cluster) => {
    const updates = await Promise.all(cluster.clientAddresses.map(rewrite))
    return { updates: updates.reduce((sum, count) => sum + count, 0) }
  },
}

async function rewrite(address: string): Promise<number> {
  const client = http2To(address)
  const writer = await AttackStream.open(client)
  writer.send(Array.from({ length: LOCKS }, (_, slot) => acquire(slot, 1, [`${address}/${slot}`])))
  await writer.until(() => writer.answered === LOCKS)
  const endMs = performance.now() + ATTACK_MS
  for (let sent = LOCKS; performance.now() < endMs; ) {
    const slot = sent % LOCKS
    if (sent - writer.answered > AT_ONCE) await sleep(3)
    else writer.send([update(slot, 1 + Math.floor(sent++ / LOCKS), writer.tokens.get(slot)!, DATA)])
  }
  client.destroy()
  return writer.answered - LOCKS
}
