import { setTimeout as sleep } from 'node:timers/promises'
import { HEADER_BLOCK_BYTES_MAX } from '../../../src/platform/port/frame-scanner.js'
import type { Attack } from '../attack.js'
import { invalidHeaders, RawHttp2 } from '../raw-http2.js'

const CONNECTIONS = 20
const FRAMES = 4
/** Nearly as many as the port accepts in one call. */
const REFERENCES = HEADER_BLOCK_BYTES_MAX - 10

export const attack: Attack = {
  summary: `${CONNECTIONS} connections whose headers refer ${FRAMES * REFERENCES} times to a long, invalid one`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const raws = await Promise.all(Array.from({ length: CONNECTIONS }, () => RawHttp2.open(address)))
    const frames = invalidHeaders(1, Array<number>(FRAMES).fill(REFERENCES))
    for (const raw of raws) raw.write(...frames)
    await sleep(6_000)
    for (const raw of raws) raw.socket.resetAndDestroy()
    return {}
  },
}
