/** A program in each language makes the `CALLS` with real libraries, each in work that runs at most once, and prints key and error. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import type { AddressInfo, Server, Socket } from 'node:net'
import { after, describe } from 'node:test'
import { fileURLToPath } from 'node:url'
import { freeAddresses } from '../../src/cli/local-cluster/free-ports.js'
import { outcomeOf } from '../../src/client/index.js'
import { FULL_CLIENTS, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, shell } from './tools.js'

const PROGRAMS = {
  TypeScript: [
    `'${process.execPath}' '${fileURLToPath(new URL('charge.js', import.meta.url))}'`,
    'fetch',
    'grpc',
    'stripe',
    'stripe on fetch',
  ],
  Python: [
    'python conformance/providers/charge.py',
    'urllib',
    'requests',
    'httpx',
    'aiohttp',
    'grpc',
    'grpc.aio',
    'stripe',
  ],
  Go: ['go -C conformance/providers run .', 'net/http', 'grpc', 'stripe'],
} as const
const FAULTS = ['reset', 'closed', 'cut short', 'silent', 'declined', 'unreachable'] as const
type ProviderFault = (typeof FAULTS)[number]

function httpProvider(fault: ProviderFault): Server {
  return createServer(async (request, response) => {
    await once(request.resume(), 'end')
    if (fault === 'reset') request.socket.resetAndDestroy()
    if (fault === 'closed') request.socket.end()
    if (fault === 'cut short')
      response.writeHead(200, { 'content-length': 99 }).write('{', () => request.socket.end())
    if (fault === 'declined')
      response.writeHead(402).end('{"error":{"type":"card_error","message":"declined"}}')
  })
}

function grpcProvider(fault: ProviderFault): Server {
  let socket: Socket
  return createHttp2Server()
    .on('connection', (accepted) => (socket = accepted))
    .on('stream', (stream) => {
      stream.on('error', () => undefined)
      if (fault === 'reset') socket.destroy()
      if (fault === 'closed') stream.session?.destroy()
      if (fault === 'cut short') stream.destroy(new Error(fault))
      if (fault === 'declined')
        stream.resume().respond({ 'content-type': 'application/grpc', 'grpc-status': 2 }, { endStream: true })
    })
}

describe('work that runs at most once, but not strictly', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()
  const servers: Server[] = []
  after(() => {
    for (const server of servers) server.close()
  })

  async function portOf(library: string, fault: ProviderFault): Promise<number> {
    if (fault === 'unreachable') return Number((await freeAddresses(1))[0]!.split(':')[1])
    const server = library.startsWith('grpc') ? grpcProvider(fault) : httpProvider(fault)
    servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return (server.address() as AddressInfo).port
  }

  scenario(
    'is repeated after a refusal, but not after a lost reply',
    async (language) => {
      const [program, ...libraries] = PROGRAMS[language]
      const calls = []
      for (const library of libraries)
        for (const fault of FAULTS) {
          // Stripe has one error for all that can go wrong with a connection, and Requests takes a refused one for a timeout.
          const isVague = library === 'requests' || (library.startsWith('stripe') && language !== 'Go')
          calls.push({
            key: `${language}/${library}/${fault}`,
            library,
            port: await portOf(library, fault),
            timeoutMs: fault === 'silent' ? 200 : STEP_MS_MAX,
            next: fault === 'declined' || (fault === 'unreachable' && !isVague) ? 'runs' : 'unknown',
          })
        }
      const errors = await shell(program, {
        CALLS: JSON.stringify(calls),
        LOCKKEEPER_ADDRESSES: node.address,
        no_proxy: '127.0.0.1',
      })
      const wrong = []
      for (const { key, next } of calls)
        if (
          !errors.includes(key) ||
          (await node.other.once(key, () => 'runs', { ttl: '1h' }).catch(outcomeOf)) !== next
        )
          wrong.push(key)
      assert.deepEqual(wrong, [], `${wrong}\n${errors}`)
    },
    FULL_CLIENTS,
  )
})
