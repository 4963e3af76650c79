import { once } from 'node:events'
import { connect as connectHttp2, createServer as createHttp2Server, createSecureServer } from 'node:http2'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { TestContext } from 'node:test'

export interface TestServer {
  readonly address: string
  /** All that it has accepted. */
  readonly sockets: Socket[]
}

/** Listens on a free port until the end of the test. */
export async function listening(t: TestContext, server: Server): Promise<TestServer> {
  const sockets: Socket[] = []
  server.on('connection', (socket: Socket) => sockets.push(socket.on('error', () => undefined)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets }
}

/** Forwards each HTTP/2 stream, with its trailers, to a node without TLS. `calls` gets the name of each call. */
export async function http2Proxy(t: TestContext, node: string, tls?: { cert: string; key: string }) {
  const upstream = connectHttp2(`http://${node}`)
  t.after(() => upstream.destroy())
  const calls: string[] = []
  const server = tls === undefined ? createHttp2Server() : createSecureServer(tls)
  server.on('stream', (stream, headers) => {
    calls.push(headers[':path']!.split('/').at(-1)!)
    const forwarded = upstream.request({ ...headers, ':scheme': 'http' })
    let trailers = {}
    for (const each of [stream, forwarded]) each.on('error', () => undefined)
    forwarded.on('trailers', (received) => {
      trailers = received
    })
    forwarded.on('response', (response) => {
      if (stream.closed) return
      const isAll = 'grpc-status' in response
      stream.respond(response, { endStream: isAll, waitForTrailers: !isAll })
      if (!isAll) forwarded.pipe(stream.once('wantTrailers', () => stream.sendTrailers(trailers)))
    })
    stream.once('close', () => forwarded.destroy()).pipe(forwarded)
  })
  return { ...(await listening(t, server)), calls }
}

/** Forwards TCP. It shows the first byte of each connection to `onFirst`, which returns false if it has dealt with it. */
export async function tcpProxy(t: TestContext, node: string, onFirst = (_: string, _client: Socket) => true) {
  const protocols: string[] = []
  const server = createServer((client) =>
    client.once('data', (first) => {
      const protocol = first.toString('latin1', 0, 1) === 'P' ? 'grpc' : 'native'
      protocols.push(protocol)
      if (!onFirst(protocol, client)) return
      const upstream = connect(Number(node.split(':')[1]), '127.0.0.1').on('error', () => client.destroy())
      upstream.write(first)
      client
        .once('close', () => upstream.destroy())
        .pipe(upstream)
        .pipe(client)
    }),
  )
  return { ...(await listening(t, server)), protocols }
}
