import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer, isIP, type Server, type Socket } from 'node:net'
import { hostOf, portOf } from '../dns/names.js'

/** The node can't listen at an address. */
export class ListenError extends Error {
  override readonly name = 'ListenError'
}

/** TCP detects a peer that vanished silently after this time and about 10 probes. */
const TCP_KEEPALIVE_MS = 30_000

/**
 * Listens at 'host:port', on all IP addresses of the host that are available, and at least on one. `listensFor` names
 * those who connect, for messages: "clients". Rejects with a `ListenError`; then nothing listens.
 */
export async function listenAt(
  address: string,
  listensFor: string,
  onConnection: (socket: Socket) => void,
): Promise<readonly Server[]> {
  const servers: Server[] = []
  const failures: NodeJS.ErrnoException[] = []
  const [host, port] = [hostOf(address), portOf(address)]
  for (const ip of await addressesOf(host, address, listensFor)) {
    const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS })
    server.on('connection', onConnection)
    try {
      // Without a host, Node.js listens on `::`, or on 0.0.0.0 if the kernel has no IPv6.
      await once(server.listen(ip === '::' ? { port } : { host: ip, port }), 'listening')
      servers.push(server)
    } catch (error) {
      failures.push(error as NodeJS.ErrnoException)
    }
  }
  const inUse = failures.find(({ code }) => code === 'EADDRINUSE')
  const failure = inUse ?? (servers.length === 0 ? failures[0] : undefined)
  if (failure === undefined) return servers
  for (const server of servers) server.close()
  throw listenError(address, listensFor, failure)
}

/** Rejects with a `ListenError` if the address is not available now. Nothing listens afterwards. */
export async function tryListening(address: string, listensFor: string): Promise<void> {
  const servers = await listenAt(address, listensFor, (socket) => socket.destroy())
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
}

async function addressesOf(host: string, address: string, listensFor: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  try {
    const found = await lookup(host, { all: true })
    return [...new Set(found.map(({ address: ip }) => ip))]
  } catch (error) {
    throw listenError(address, listensFor, error as Error)
  }
}

function listenError(address: string, listensFor: string, cause: NodeJS.ErrnoException): ListenError {
  const remedy =
    cause.code === 'EADDRINUSE'
      ? 'another process uses this port: stop that process, or choose another port'
      : 'check host and port in the configuration'
  return new ListenError(`can't listen for ${listensFor} at ${address} (${cause.message}): ${remedy}`, {
    cause,
  })
}
