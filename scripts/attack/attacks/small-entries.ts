import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createConnector } from '../../../src/client/connector.js'
import { AttackStream, acquire, http2To, RENEWAL } from '../attached.js'
import type { Attack } from '../attack.js'

const CLAIMS = 4_500
const NAMES = 64
const AT_ONCE = 250
const RENEWERS = 128
const READERS = 8
const ATTACK_MS = 22_000
/** A megabyte of unknown fields, with an empty hello after each 999. */
const IGNORED_FRAME = Buffer.alloc(
  1_000_000,
  Buffer.concat([Buffer.alloc(1_998, '7800', 'hex'), Buffer.from([10, 0])]),
)

let owner: AttackStream

/** Each log entry continues to remove the closed session, however few commands it has. */
export const attack: Attack = {
  summary: `single renewals at each follower, and reads at the leader, while a session with ${CLAIMS * NAMES} names is removed`,
  nodes: 5,
  prepare: async (cluster) => {
    owner = await AttackStream.open(http2To(cluster.clientAddress((await cluster.leader()).id)))
    for (let slot = 0; slot < CLAIMS; slot++) {
      owner.send([
        acquire(
          slot,
          1,
          Array.from({ length: NAMES }, () => randomUUID().slice(-16)),
        ),
      ])
      await owner.until(() => owner.answered > slot - AT_ONCE)
    }
    await owner.until(() => owner.answered === CLAIMS)
  },
  run: async (cluster) => {
    const leader = cluster.clientAddress((await cluster.leader()).id)
    const followers = cluster.clientAddresses.filter((address) => address !== leader).map(http2To)
    const renewers = await Promise.all(
      followers.map((client) =>
        Promise.all(Array.from({ length: RENEWERS }, () => AttackStream.open(client))),
      ),
    )
    const writer = await AttackStream.open(http2To(leader))
    const connector = createConnector()
    const endMs = performance.now() + ATTACK_MS
    const repeat = async (action: (k: number) => Promise<unknown>): Promise<void> => {
      for (let k = 0; performance.now() < endMs; k++) await Promise.allSettled([action(k), sleep(1)])
    }
    const page = { prefix: '', after: '', pageSize: 1_000 }
    owner.send([{ slot: 0, seq: 0, operation: { $case: 'closeSession', value: { session: undefined } } }])
    await Promise.all([
      ...Array.from({ length: READERS }, () =>
        repeat(() => connector.call(leader, 'listNames', page, 5_000)),
      ),
      repeat(() => writer.sendFrame(IGNORED_FRAME)),
      repeat(async (k) => {
        for (const streams of renewers) streams[k % RENEWERS]!.send([RENEWAL])
      }),
    ])
    for (const client of [...followers, writer.stream.session, owner.stream.session]) client?.destroy()
    return {}
  },
}
