import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { AttackStream, acquire, cancel, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const SESSIONS = 4
const CLAIMS = 1_000
const NAMES = 64
const AT_ONCE = 100

export const attack: Attack = {
  summary: `at each node ${SESSIONS} sessions acquire ${NAMES} names ${CLAIMS} times, and cancel all of it at once`,
  run: async (cluster: LocalCluster) => {
    const clients = cluster.clientAddresses.map(http2To)
    const all: AttackStream[] = []
    for (const client of clients)
      all.push(...(await Promise.all(Array.from({ length: SESSIONS }, () => AttackStream.open(client)))))
    const names = (session: number, slot: number): string[] =>
      Array.from({ length: NAMES }, (_, n) => `${session}/${slot}/${n}`)
    for (let first = 0; first < CLAIMS; first += AT_ONCE) {
      for (const [session, attached] of all.entries())
        attached.send(
          Array.from({ length: AT_ONCE }, (_, k) => acquire(first + k, 1, names(session, first + k))),
        )
      for (const attached of all) await attached.until(() => attached.answered >= first + AT_ONCE)
    }
    const cancels = Array.from({ length: CLAIMS }, (_, slot) => cancel(slot, 1))
    for (const attached of all) attached.send(cancels)
    for (const attached of all) await attached.until(() => attached.answered >= 2 * CLAIMS)
    for (const client of clients) client.destroy()
    return {}
  },
}
