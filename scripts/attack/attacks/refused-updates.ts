import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { AttachRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, http2To, update } from '../attached.js'
import type { Attack } from '../attack.js'

const SESSIONS_PER_NODE = 32
const CROWD = 1_000
/** Of each session, without replies. */
const FRAMES_AHEAD = 5
const ATTACK_MS = 20_000
/** With one character that is not Latin, each takes two bytes of memory. */
const UPDATE = update(0, 1, Number.MAX_SAFE_INTEGER, `${'x'.repeat(16_000)}Ā`)

/** The updates fill every buffer on the way to the log, and leave no state that a quota would count. */
export const refusedUpdates = attackWith(`${SESSIONS_PER_NODE} sessions at each node`, 30, async (cluster) =>
  cluster.clientAddresses.flatMap((address) => Array<string>(SESSIONS_PER_NODE).fill(address)),
)

/** With a connection each, they also keep all queues of the port busy. */
export const crowdedUpdates = attackWith(`${CROWD} sessions at the leader`, 2, async (cluster) =>
  Array<string>(CROWD).fill(cluster.clientAddress((await cluster.leader()).id)),
)

function attackWith(
  who: string,
  perFrame: number,
  addressesOf: (cluster: LocalCluster) => Promise<string[]>,
): Attack {
  return {
    summary: `${who} send large updates for a lock that they don't hold`,
    run: async (cluster) => {
      const writers: AttackStream[] = []
      for (const address of await addressesOf(cluster))
        writers.push(await AttackStream.open(http2To(address)))
      const requests = Array(perFrame).fill(UPDATE)
      const frame = Buffer.from(AttachRequest.encode({ hello: undefined, requests }).finish())
      const sent = new Map(writers.map((writer) => [writer, 0]))
      for (const endMs = performance.now() + ATTACK_MS; performance.now() < endMs; await sleep(5))
        for (const [writer, count] of sent) {
          if (writer.isEnded || count - writer.answered >= FRAMES_AHEAD * perFrame) continue
          void writer.sendFrame(frame)
          sent.set(writer, count + perFrame)
        }
      const ended = writers.filter(({ isEnded }) => isEnded).length
      for (const { stream } of writers) stream.session?.destroy()
      return { answered: writers.reduce((sum, { answered }) => sum + answered, 0), ended }
    },
  }
}
