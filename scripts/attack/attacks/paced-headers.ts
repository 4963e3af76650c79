import { setTimeout as sleep } from 'node:timers/promises'
import { FULL_PIECE } from '../../../src/platform/port/frame-scanner.js'
import type { Attack } from '../attack.js'
import { invalidHeaders, RawHttp2 } from '../raw-http2.js'

const CONNECTIONS = 1_400
const ROUNDS = 8
const CHECK = '/grpc.health.v1.Health/Check'

/** None of the connections has a backlog, so each looks like a client that sends little. */
export const attack: Attack = {
  summary: `${CONNECTIONS} connections each send ${FULL_PIECE.fields} references to a long, invalid header, together and once a second`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const references = ROUNDS * FULL_PIECE.fields
    const frames = Buffer.concat(invalidHeaders(3, [references]))
    const raws: RawHttp2[] = []
    for (let k = 0; k < CONNECTIONS; k++) {
      const raw = await RawHttp2.open(address)
      raw.write(raw.call(CHECK, Buffer.alloc(0)), frames.subarray(0, -references))
      raws.push(raw)
      await sleep(3)
    }
    for (let round = 0; round < ROUNDS; round++) {
      await sleep(1_000)
      for (const raw of raws) raw.write(frames.subarray(-FULL_PIECE.fields))
    }
    const open = raws.filter(({ isClosed }) => !isClosed).length
    for (const raw of raws) raw.socket.resetAndDestroy()
    return { open }
  },
}
