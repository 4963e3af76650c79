import type { AcquireRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const OWNERS = 66_000
const REFUSALS = 60_000
const AT_ONCE = 2_000

export const attack: Attack = {
  summary: `a session holds locks of ${OWNERS} owners, and tries a held lock ${REFUSALS} times with one more owner`,
  run: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const attached = await AttackStream.open(client)
    let seq = 0
    const send = async (count: number, claimOf: (k: number) => [string[], Partial<AcquireRequest>]) => {
      for (let first = 0; first < count; first += AT_ONCE) {
        seq++
        attached.send(
          Array.from({ length: AT_ONCE }, (_, slot) => acquire(slot, seq, ...claimOf(first + slot))),
        )
        await attached.until(() => attached.answered >= seq * AT_ONCE)
      }
    }
    await send(OWNERS, (k) => [[`name/${k}`], { owner: `owner ${k}` }])
    await send(REFUSALS, () => [['name/0'], { owner: 'another', ifAvailable: true, reentrant: true }])
    client.destroy()
    return { answered: attached.answered }
  },
}
