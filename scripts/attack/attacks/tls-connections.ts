import { once } from 'node:events'
import { connect, createSecureContext } from 'node:tls'
import type { Attack } from '../attack.js'
import { openSocket, RawHttp2 } from '../raw-http2.js'

const CONNECTIONS = 6_000
const AT_ONCE = 50
const HEALTH = '/grpc.health.v1.Health/Check'

export const attack: Attack = {
  summary: `${CONNECTIONS} connections without a credential make a handshake and a health check, and stay open`,
  isSecure: true,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const options = { secureContext: createSecureContext(), rejectUnauthorized: false, ALPNProtocols: ['h2'] }
    const all: RawHttp2[] = []
    const open = async (): Promise<void> => {
      const raw = RawHttp2.over(connect({ ...options, socket: await openSocket(address) }))
      all.push(raw)
      raw.acknowledgePings()
      raw.write(raw.call(HEALTH, Buffer.alloc(0)))
      await once(raw.socket, 'data')
    }
    while (all.length < CONNECTIONS) await Promise.all(Array.from({ length: AT_ONCE }, open))
    const kept = all.filter(({ isClosed }) => !isClosed)
    for (const raw of kept) raw.close()
    return { kept: kept.length }
  },
}
