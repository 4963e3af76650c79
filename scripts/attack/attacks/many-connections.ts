import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack } from '../attack.js'
import { RawHttp2, unfinishedHeaders } from '../raw-http2.js'

const WITH_HEADERS = 3_000
const PLAIN = 6_000
const AT_ONCE = 100
const HOLDING_MS = 2_000

export const attack: Attack = {
  summary: `${WITH_HEADERS} connections leave their headers unfinished; then ${PLAIN} others are reset at once`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const keptWithHeaders = await openAndReset(address, WITH_HEADERS, unfinishedHeaders(1))
    return { keptWithHeaders, keptPlain: await openAndReset(address, PLAIN, Buffer.alloc(0)) }
  },
}

/** Resolves with the number of connections that the node has not closed. */
async function openAndReset(address: string, count: number, bytes: Buffer): Promise<number> {
  const all: RawHttp2[] = []
  const open = async (): Promise<void> => {
    const raw = await RawHttp2.open(address)
    all.push(raw)
    await once(raw.socket, 'data')
    raw.write(bytes)
  }
  while (all.length < count) await Promise.all(Array.from({ length: AT_ONCE }, open))
  await sleep(HOLDING_MS)
  const kept = all.filter(({ isClosed }) => !isClosed)
  for (const { socket } of kept) socket.resetAndDestroy()
  return kept.length
}
