import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'

/** The range lies below the ephemeral ports, which the system uses for outgoing connections. */
const FIRST_PORT = 10_000
const LAST_PORT = 30_000
const HOST = '127.0.0.1'

/**
 * Returns `count` free local addresses as 'host:port', in random order. They stay reserved against other
 * callers until this process ends.
 */
export async function freeAddresses(count: number): Promise<string[]> {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = randomInt(FIRST_PORT, LAST_PORT)
    if ((await reserve(port)) && (await isFree(port))) ports.add(port)
  }
  return [...ports].map((port) => `${HOST}:${port}`)
}

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, HOST, () => server.close(() => resolve(true)))
  })
}

/**
 * Reserves `port` by binding a UDP port, which the system frees when the process ends. That UDP port lies
 * above the range, because a server may need UDP on `port` itself.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = createSocket('udp4').unref()
    socket.once('error', (error: NodeJS.ErrnoException) => {
      socket.close()
      if (error.code === 'EADDRINUSE') resolve(false)
      else reject(error)
    })
    socket.bind(port + LAST_PORT - FIRST_PORT, HOST, () => resolve(true))
  })
}
