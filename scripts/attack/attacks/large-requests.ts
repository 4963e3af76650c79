import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Attack } from '../attack.js'
import { dataFrames, END_STREAM, FRAME, frame, RawHttp2, whole } from '../raw-http2.js'

const ROUNDS = 3
const CONNECTIONS = 8
const CALLS = 60
const ACQUIRE = '/lockkeeper.v1.Lockkeeper/Acquire'
/** As large as a request may be. Each two bytes are a session without fields. */
const REQUEST = whole(Buffer.alloc(96 * 1024, Buffer.from([0x0a, 0])))

export const attack: Attack = {
  summary: `${CONNECTIONS} connections at each node with ${CALLS} large requests each, whose last bytes all come at once`,
  run: async (cluster: LocalCluster) => {
    for (let round = 0; round < ROUNDS; round++) {
      for (const address of cluster.clientAddresses) {
        const raws: RawHttp2[] = []
        for (let k = 0; k < CONNECTIONS; k++) raws.push(await RawHttp2.open(address))
        for (const raw of raws) await sendAllButTheEnd(raw)
        await sleep(1_000)
        for (const raw of raws) raw.write(...Array.from({ length: CALLS }, (_, k) => end(2 * k + 1)))
        await sleep(2_000)
        for (const raw of raws) raw.close()
      }
    }
    return {}
  },
}

async function sendAllButTheEnd(raw: RawHttp2): Promise<void> {
  for (let k = 0; k < CALLS; k++) {
    raw.write(raw.call(ACQUIRE), dataFrames(raw.stream, REQUEST.subarray(0, -1)))
    await sleep(5)
  }
}

function end(stream: number): Buffer {
  return frame(FRAME.data, END_STREAM, stream, REQUEST.subarray(-1))
}
