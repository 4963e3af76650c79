import { setTimeout as sleep } from 'node:timers/promises'
import { AttackStream, acquire, cancel, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const CLAIMS = 512
const NAMES = 64
const NAME_LENGTH = 512
const AT_ONCE = 32
/** For the cancels to reach the socket of the follower. */
const SENDING_MS = 50

/** A client can make a node fall behind with load. A pause does it reliably, but delays the other clients of that node. */
export const attack: Attack = {
  summary: `${CLAIMS} claims on ${NAMES} long names are cancelled at a follower that was paused while they were acquired`,
  run: async (cluster) => {
    const leader = await cluster.leader()
    const follower = cluster.others(leader.id)[0]!
    const clients = [leader, follower].map(({ id }) => http2To(cluster.clientAddress(id)))
    const acquiring = await AttackStream.open(clients[0]!)
    const cancelling = await AttackStream.open(clients[1]!, acquiring.session)
    follower.freeze()
    for (let slot = 0; slot < CLAIMS; slot++) {
      const names = Array.from({ length: NAMES }, (_, k) => `${slot}/${k}`.padStart(NAME_LENGTH, 'x'))
      acquiring.send([acquire(slot, 1, names, { minHoldMs: 60_000 })])
      await acquiring.until(() => acquiring.answered > slot - AT_ONCE)
    }
    await acquiring.until(() => acquiring.answered === CLAIMS)
    cancelling.send(Array.from({ length: CLAIMS }, (_, k) => cancel(CLAIMS - 1 - k, 1)))
    await sleep(SENDING_MS)
    follower.thaw()
    await cancelling.until(() => cancelling.answered === CLAIMS)
    for (const client of clients) client.destroy()
    return { cancelled: cancelling.answered }
  },
}
