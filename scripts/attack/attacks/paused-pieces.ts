import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack } from '../attack.js'
import { FRAME, frame, openWindows, RawHttp2, whole } from '../raw-http2.js'
import { callReflection } from '../reflection.js'

const CALLS = 100
const PIECES = 60_000

export const attack: Attack = {
  summary: `${CALLS} calls whose replies wait, and which are therefore not read, each get ${PIECES} frames of one byte`,
  run: async (cluster) => {
    const raw = await RawHttp2.open(cluster.clientAddress((await cluster.leader()).id), 0)
    raw.acknowledgePings()
    const streams = Array.from({ length: CALLS }, () => callReflection(raw))
    await sleep(700)
    for (const stream of streams) {
      const piece = frame(FRAME.data, 0, stream, Buffer.alloc(1))
      const head = frame(FRAME.data, 0, stream, whole(Buffer.alloc(0), 1e6))
      raw.write(head, Buffer.alloc(PIECES * piece.length, piece))
    }
    const isClosed = await raw.closed(8_000)
    raw.write(openWindows())
    await sleep(2_000)
    raw.close()
    return { closed: Number(isClosed) }
  },
}
