import { once } from 'node:events'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, createSecureContext } from 'node:tls'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect as connectKeeper } from '../../../src/client/index.js'
import type { Attack } from '../attack.js'
import { FRAME, frame, invalidHeaders, openSocket, RawHttp2 } from '../raw-http2.js'

const CONNECTIONS = 6_000
/** About as many as one address may have. */
const CLOSED = 1_500
const AT_ONCE = 50
const HEALTH = '/grpc.health.v1.Health/Check'

const PING = frame(FRAME.ping, 0, 0, Buffer.alloc(8))
const BACKLOG_MS = 8_000

/** With the socket below TLS. */
const all: { readonly raw: RawHttp2; readonly socket: Socket }[] = []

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

export const resetConnections: Attack = {
  ...closedConnections,
  summary: `${CLOSED} connections with TLS and without a credential send a ping, and are reset at once`,
  run: async () => {
    for (const { raw } of all) raw.write(PING)
    for (const { socket } of all.splice(0)) socket.resetAndDestroy()
    return {}
  },
}

export const anonymousHeaders: Attack = {
  ...closedConnections,
  summary: `${CLOSED} connections without a credential send slow headers, next to a client that makes unary calls`,
  run: async (cluster) => {
    await using keeper = await connectKeeper(cluster.clientAddress((await cluster.leader()).id))
    for (const { raw } of all) raw.write(...invalidHeaders(3, [2_000]))
    const tookMs: number[] = []
    for (const endMs = performance.now() + BACKLOG_MS; performance.now() < endMs; await sleep(50)) {
      const beganMs = performance.now()
      await keeper.get('a').catch(() => undefined)
      tookMs.push(performance.now() - beganMs)
    }
    return { calls: tookMs.length, slowestCallMs: Math.round(Math.max(...tookMs)), ...closeAll() }
  },
}

async function openAll(cluster: LocalCluster, count: number): Promise<void> {
  const address = cluster.clientAddress((await cluster.leader()).id)
  const options = { secureContext: createSecureContext(), rejectUnauthorized: false, ALPNProtocols: ['h2'] }
  const open = async (): Promise<void> => {
    const socket = await openSocket(address)
    const raw = RawHttp2.over(connect({ ...options, socket }))
    all.push({ raw, socket })
    raw.acknowledgePings()
    raw.write(raw.call(HEALTH, Buffer.alloc(0)))
    await once(raw.socket, 'data')
  }
  while (all.length < count) await Promise.all(Array.from({ length: AT_ONCE }, open))
}

function closeAll(): { kept: number } {
  const kept = all.splice(0).filter(({ raw }) => !raw.isClosed)
  for (const { raw } of kept) raw.close()
  return { kept: kept.length }
}
