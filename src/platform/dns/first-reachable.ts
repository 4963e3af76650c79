import { connect, isIP, type Socket } from 'node:net'
import { KnownName } from './known-names.js'
import type { IpEndpoint } from './lookup.js'
import { hostOf, portOf } from './names.js'

/** Each connection attempt gets this head start before the next endpoint is tried in parallel (RFC 8305). */
const HEAD_START_MS = 250

/**
 * Tries the endpoints of `host:port` or of an SRV address, and returns the first socket that connects.
 * Rejects with the last error if all fail. `signal` does not affect the returned socket.
 */
export async function connectToFirst(address: string, signal: AbortSignal): Promise<Socket> {
  const untried = await endpointsOf(address, signal)
  signal.throwIfAborted()
  const connecting = new Set<Socket>()
  let timer: NodeJS.Timeout | undefined
  try {
    return await new Promise((resolve, reject) => {
      const tryNext = (): void => {
        clearTimeout(timer)
        const socket = connect({ ...untried.shift()!, noDelay: true })
        connecting.add(socket)
        socket.once('connect', () => {
          connecting.delete(socket)
          resolve(socket)
        })
        socket.on('error', (error) => {
          if (!connecting.delete(socket)) return
          if (untried.length > 0) tryNext()
          else if (connecting.size === 0) reject(error)
        })
        if (untried.length > 0) timer = setTimeout(tryNext, HEAD_START_MS)
      }
      signal.addEventListener('abort', () => reject(signal.reason))
      tryNext()
    })
  } finally {
    clearTimeout(timer)
    for (const socket of connecting) socket.destroy()
    connecting.clear()
  }
}

async function endpointsOf(address: string, signal: AbortSignal): Promise<IpEndpoint[]> {
  const host = hostOf(address)
  if (isIP(host) !== 0) return [{ host, port: portOf(address) }]
  const name = KnownName.of(address)
  name.users.add(signal)
  signal.addEventListener('abort', () => name.users.delete(signal))
  try {
    return await name.endpoints()
  } catch (error) {
    throw new Error(name.describeFailure(error as Error))
  } finally {
    name.users.delete(signal)
  }
}
