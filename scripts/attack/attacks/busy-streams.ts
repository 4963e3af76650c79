import { setTimeout as sleep } from 'node:timers/promises'
import { AttachRequest, type NumberedRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, http2To, RENEWAL } from '../attached.js'
import type { Attack } from '../attack.js'

const CONNECTIONS = 40
const STREAMS = 100
const REQUESTS = 500

export const busyStreams = attackWith('empty requests', undefined)
export const renewingStreams = attackWith('renewals', RENEWAL.operation)

function attackWith(what: string, operation: NumberedRequest['operation']): Attack {
  const streams: AttackStream[] = []
  return {
    summary: `${CONNECTIONS} connections at each node with ${STREAMS} sessions each, which all send ${REQUESTS} ${what}`,
    prepare: async (cluster) => {
      for (const address of cluster.clientAddresses)
        for (let k = 0; k < CONNECTIONS; k++) {
          const client = http2To(address)
          streams.push(
            ...(await Promise.all(Array.from({ length: STREAMS }, () => AttackStream.open(client)))),
          )
        }
    },
    run: async () => {
      const requests = Array<NumberedRequest>(REQUESTS).fill({ slot: 0, seq: 0, operation })
      const frame = Buffer.from(AttachRequest.encode({ hello: undefined, requests }).finish())
      // Decoding the replies would take the processors from the nodes.
      for (const { stream } of streams) stream.removeAllListeners('data').resume()
      await Promise.all(streams.map((each) => each.sendFrame(frame)))
      await sleep(15_000)
      const open = streams.filter(({ isEnded }) => !isEnded).length
      for (const { stream } of streams.splice(0)) stream.session?.destroy()
      return { open }
    },
  }
}
