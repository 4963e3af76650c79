import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

/** The bytes of a call with JSON, for the port for operators. */
export function adminCall(name: string, request: object): Buffer {
  const body = JSON.stringify(request)
  const headers = [
    'host: localhost',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
  ]
  return Buffer.from([`POST /lockkeeper.v1.Lockkeeper/${name} HTTP/1.1`, ...headers, '', body].join('\r\n'))
}

/** It reads nothing unless it is asked to, and ignores errors. `from`: an address of this machine. */
export async function rawSocket(address: string, from = '127.0.0.1'): Promise<Socket> {
  const { hostname: host, port } = new URL(`http://${address}`)
  const socket = connect({ host, port: Number(port), localAddress: from, noDelay: true })
  await once(socket, 'connect')
  return socket.on('error', () => undefined)
}
