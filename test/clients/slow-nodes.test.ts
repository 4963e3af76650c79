import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, it } from 'node:test'
import { parseAddress } from '../../src/platform/net/address.js'
import { PREFACE } from '../../src/protocol/frames.js'
import { ClientDriver, LANGUAGES } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

/** The first connection gets beyond its preface only when a second one has come. Later ones get no reply. */
async function lateRelay(target: string): Promise<{ address: string } & Disposable> {
  const sockets: Socket[] = []
  const track = (socket: Socket) => sockets.push(socket.on('error', () => undefined))
  const server = createServer(track).listen(0, '127.0.0.1')
  server.once('connection', (client: Socket) => {
    const node = connect(parseAddress(target)!)
    track(node)
    node.pipe(client)
    client.once('data', (first: Buffer) => {
      client.pause().unshift(first.subarray(PREFACE.length))
      node.write(PREFACE)
    })
    server.once('connection', () => client.pipe(node))
  })
  await once(server, 'listening')
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

describe('a client whose first hello is answered after the limit of an attempt', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  // The TypeScript client sends both hellos on one connection, and has a unit test.
  for (const language of LANGUAGES.filter((each) => each !== 'TypeScript'))
    it(`opens its session with that welcome: ${language}`, async () => {
      using relay = await lateRelay(node.address)
      await using client = await ClientDriver.connect(language, relay.address)
      await client.call('lock', { name: language })
      assert.equal((await node.other.get(language)).holderCount, 1)
    })
})
