import { once } from 'node:events'
import { connect, createSecureContext } from 'node:tls'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Attack } from '../attack.js'
import { openSocket, RawHttp2 } from '../raw-http2.js'

const CONNECTIONS = 6_000
/** About as many as one address may have. */
const CLOSED = 1_500
const AT_ONCE = 50
const HEALTH = '/grpc.health.v1.Health/Check'

const all: RawHttp2[] = []

export const tlsConnections: Attack = {
  summary: `${CONNECTIONS} connections without a credential make a handshake and a health check, and stay open`,
  isSecure: true,
  run: (cluster) => openAll(cluster, CONNECTIONS).then(closeAll),
}

export const closedConnections: Attack = {
  summary: `${CLOSED} connections with TLS and without a credential are closed at once`,
  isSecure: true,
  prepare: (cluster) => openAll(cluster, CLOSED),
  run: async () => closeAll(),
}

async function openAll(cluster: LocalCluster, count: number): Promise<void> {
  const address = cluster.clientAddress((await cluster.leader()).id)
  const options = { secureContext: createSecureContext(), rejectUnauthorized: false, ALPNProtocols: ['h2'] }
  const open = async (): Promise<void> => {
    const raw = RawHttp2.over(connect({ ...options, socket: await openSocket(address) }))
    all.push(raw)
    raw.acknowledgePings()
    raw.write(raw.call(HEALTH, Buffer.alloc(0)))
    await once(raw.socket, 'data')
  }
  while (all.length < count) await Promise.all(Array.from({ length: AT_ONCE }, open))
}

function closeAll(): { kept: number } {
  const kept = all.splice(0).filter(({ isClosed }) => !isClosed)
  for (const raw of kept) raw.close()
  return { kept: kept.length }
}
