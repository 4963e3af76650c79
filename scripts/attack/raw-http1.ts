import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

/** The bytes of a call for the port for operators. A buffer is sent as protobuf, another request as JSON. */
export function adminCall(name: string, request: object): Buffer {
  const [format, body] = Buffer.isBuffer(request)
    ? ['proto', request]
    : ['json', Buffer.from(JSON.stringify(request))]
  const headers = ['host: localhost', `content-type: application/${format}`, `content-length: ${body.length}`]
  const head = [`POST /lockkeeper.v1.Lockkeeper/${name} HTTP/1.1`, ...headers, '', ''].join('\r\n')
  return Buffer.concat([Buffer.from(head), body])
}

/** It reads nothing unless it is asked to, and ignores errors. `from`: an address of this machine. */
export async function rawSocket(address: string, from = '127.0.0.1'): Promise<Socket> {
  const { hostname: host, port } = new URL(`http://${address}`)
  const socket = connect({ host, port: Number(port), localAddress: from, noDelay: true })
  await once(socket, 'connect')
  return socket.on('error', () => undefined)
}
