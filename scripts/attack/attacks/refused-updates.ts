import { setTimeout as sleep } from 'node:timers/promises'
import { AttackStream, http2To, update } from '../attached.js'
import type { Attack } from '../attack.js'

const SESSIONS_PER_NODE = 32
const AT_ONCE = 150
const PER_FRAME = 30
const ATTACK_MS = 20_000
/** With one character that is not Latin, each takes two bytes of memory. */
const DATA = `${'x'.repeat(16_000)}Ā`

/** The updates fill every buffer on the way to the log, and leave no state that a quota would count. */
export const attack: Attack = {
  summary: `${SESSIONS_PER_NODE} sessions at each node send large updates for a lock that they don't hold`,
  run: async (cluster) => {
    const addresses = cluster.clientAddresses.flatMap((address) => Array(SESSIONS_PER_NODE).fill(address))
    const answered = await Promise.all(addresses.map(sendUpdates))
    return { answered: answered.reduce((sum, count) => sum + count, 0) }
  },
}

async function sendUpdates(address: string): Promise<number> {
  const client = http2To(address)
  const writer = await AttackStream.open(client)
  const endMs = performance.now() + ATTACK_MS
  for (let sent = 0; performance.now() < endMs && !writer.isEnded; await sleep(5)) {
    if (sent - writer.answered >= AT_ONCE) continue
    writer.send(Array(PER_FRAME).fill(update(0, 1, Number.MAX_SAFE_INTEGER, DATA)))
    sent += PER_FRAME
  }
  client.destroy()
  return writer.answered
}
