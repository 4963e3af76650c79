import { createServer, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Registry } from '@prometheus-io/client'
import { systemClock } from '../../platform/clock.js'
import { RepeatedWarnings } from '../../platform/log/repeated-warnings.js'
import type { AcceptedConnection, ConnectionLimits } from '../../platform/net/accepted-connection.js'
import { Listener } from '../../platform/net/listener.js'
import { printInBackground } from '../printing/background.js'

const LIMITS: ConnectionLimits = {
  connectionsMax: 256,
  connectionsPerAddressMax: 256,
  bufferedBytesMax: 4 * 1024 * 1024,
  bufferedBytesPerConnectionMax: 256 * 1024,
  silentMsMax: 10_000,
  idleMsMax: 30_000,
  writeMsMax: 30_000,
}
/** OPTIONS is allowed because HAProxy's health checks use it by default. */
const METHODS = ['GET', 'HEAD', 'OPTIONS']

export interface LeaderStatus {
  readonly name: string
  readonly isLeader: boolean
  /** The fencing token. It is null on a standby, so that its program cannot write with the leader's token. */
  readonly token: number | null
  /** The leader's value, if it is known. */
  readonly leader: string | null
}

/** Serves until the result is closed. Rejects with a `ListenError`. */
export async function serveLeader(
  address: string,
  status: () => LeaderStatus,
  metrics: Registry,
): Promise<Listener> {
  const connections = new WeakMap<Socket, AcceptedConnection>()
  // This server never listens: `listener` below passes connections to it.
  const server = createServer({ requireHostHeader: false }, async (request, response) => {
    const [code, type, body] = await replyTo(request, status, metrics)
    const connection = connections.get(request.socket)!
    // Restart the connection's idle timer.
    connection.retain()
    connection.release()
    response.writeHead(code, {
      'content-type': type,
      'content-length': Buffer.byteLength(body),
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      allow: METHODS.join(', '),
    })
    response.end(body)
    connection.onBuffered(body.length)
  })
  const warnings = new RepeatedWarnings(() => systemClock.nowMs())
  const warn = (fields: object, text: string): void => {
    if (warnings.next(text) !== undefined) printInBackground(`${text}: ${JSON.stringify(fields)}`)
  }
  const listener = new Listener({
    listensFor: '--http',
    limits: LIMITS,
    tls: undefined,
    clock: systemClock,
    logger: { info: warn, warn, error: warn },
    onConnection: (connection) => {
      connections.set(connection.socket, connection)
      server.emit('connection', connection.socket)
    },
  })
  await listener.listen(address)
  return listener
}

async function replyTo(
  { method = '', url = '' }: IncomingMessage,
  status: () => LeaderStatus,
  metrics: Registry,
): Promise<[code: number, type: string, body: string]> {
  const [path] = url.split('?', 1)
  if (!METHODS.includes(method)) return [405, 'text/plain', 'only GET is allowed here\n']
  if (path === '/healthz') return [200, 'text/plain', 'ok\n']
  if (path === '/metrics') return [200, metrics.contentType, await metrics.metrics()]
  if (path !== '/leader') return [404, 'text/plain', 'this port has /leader, /healthz and /metrics\n']
  const body = status()
  return [body.isLeader ? 200 : 503, 'application/json', `${JSON.stringify(body)}\n`]
}
