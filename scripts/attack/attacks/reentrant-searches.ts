import { randomInt } from 'node:crypto'
import { ClaimMode, type NumberedRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const OWNERS = 500
const CLAIMS = 16
const NAMES = 64
/** So many that their queues are not in the caches of the processor. */
const ALL_NAMES = 100_000
const BURSTS = 15
const REQUESTS = 2_000

export const attack: Attack = {
  summary: `reentrant acquires of one name, by ${OWNERS} owners that each hold it in ${CLAIMS} claims of ${NAMES} names`,
  run: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const attached = await AttackStream.open(client)
    const perform = async (length: number, requestOf: (k: number) => NumberedRequest): Promise<void> => {
      const expected = attached.answered + length
      attached.send(Array.from({ length }, (_, k) => requestOf(k)))
      await attached.until(() => attached.answered >= expected)
    }
    let slot = REQUESTS
    for (let claim = 0; claim < CLAIMS; claim++)
      await perform(OWNERS, (k) => acquire(slot++, 1, namesOf(k), optionsOf(k)))
    for (let seq = 1; seq <= BURSTS; seq++)
      await perform(REQUESTS, (k) => acquire(k, seq, [ownerOf(k)], { ...optionsOf(k), reentrant: true }))
    client.destroy()
    return { granted: attached.tokens.size }
  },
}

const ownerOf = (k: number): string => `owner/${k % OWNERS}`
const optionsOf = (k: number) => ({ mode: ClaimMode.SHARED, owner: ownerOf(k) })

function namesOf(k: number): string[] {
  const names = new Set([ownerOf(k)])
  while (names.size < NAMES) names.add(`name/${randomInt(ALL_NAMES)}`)
  return [...names]
}
