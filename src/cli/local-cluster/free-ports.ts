import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'

/** Below the ephemeral ports, which the system uses for outgoing connections. */
const FIRST_PORT = 10_000
const LAST_PORT = 30_000
const HOST = '127.0.0.1'

/**
 * Returns `count` addresses 'host:port' of this machine that are free, in no particular order. Until this process ends,
 * no other caller gets them, even while their node is down.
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
 * A UDP port serves as a lock, which the system releases when the process ends. It is one above the range, because a
 * server may listen on its port with both protocols.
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
