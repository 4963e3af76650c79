import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer, isIP, type Server, type Socket } from 'node:net'
import { hostOf, portOf } from '../dns/names.js'

export class ListenError extends Error {
  override readonly name = 'ListenError'
}

/** TCP keepalive starts after this idle time, and gives up after about 10 probes. */
const TCP_KEEPALIVE_MS = 30_000

/**
 * Listens on every available IP address of 'host:port'. Rejects with a `ListenError`, and leaves nothing
 * listening, if none is available or one is in use. `listensFor` appears in messages, as in "clients".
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
      // For `::`, omit the host, so that Node.js falls back to 0.0.0.0 on a kernel without IPv6.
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

/** Checks that the address is available by listening briefly. Rejects with a `ListenError`. */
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
