import { setTimeout as sleep } from 'node:timers/promises'
import { AttackStream, acquire, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { RawHttp2 } from '../raw-http2.js'

const SESSIONS = 10
const CLAIMS = 1_500
const NAMES = 64
const AT_ONCE = 100
const CONNECTIONS = 10
const CALLS = 250
const ROUNDS = 50
/** Long enough for a call to reach the old generation of the heap. */
const OPEN_MS = 400
const WATCH = '/grpc.health.v1.Health/Watch'

/** The larger the heap, the more ended calls wait for a full garbage collection, which frees them in one pause. */
export const attack: Attack = {
  summary: `${ROUNDS * CONNECTIONS * CALLS} streams that each stay open for ${OPEN_MS} ms, at a node with ${SESSIONS * CLAIMS * NAMES} names`,
  nodes: 1,
  prepare: async (cluster) => {
    const client = http2To(cluster.clientAddress(1))
    for (let session = 0; session < SESSIONS; session++)
      await takeNames(await AttackStream.open(client), session)
    client.destroy()
  },
  run: async (cluster) => {
    for (let round = 0; round < ROUNDS; round++) {
      const raws = await Promise.all(
        Array.from({ length: CONNECTIONS }, () => RawHttp2.open(cluster.clientAddress(1))),
      )
      for (const raw of raws)
        raw.write(...Array.from({ length: CALLS }, () => raw.call(WATCH, Buffer.alloc(0))))
      await sleep(OPEN_MS)
      for (const raw of raws) raw.close()
    }
    return {}
  },
}

/** The session keeps them for a minute. */
async function takeNames(attached: AttackStream, session: number): Promise<void> {
  const namesOf = (slot: number): string[] =>
    Array.from({ length: NAMES }, (_, n) => `${session}/${slot}/${n}`)
  for (let slot = 0; slot < CLAIMS; slot++) {
    attached.send([acquire(slot, 1, namesOf(slot))])
    await attached.until(() => attached.answered > slot - AT_ONCE)
  }
  await attached.until(() => attached.answered === CLAIMS)
}
