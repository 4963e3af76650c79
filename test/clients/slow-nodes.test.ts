// runner: full-only
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, it } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { parseAddress } from '../../src/platform/net/address.js'
import { PREFACE } from '../../src/protocol/frames.js'
import { ClientDriver, type ClientLanguage, fullScenario, LANGUAGES, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { forEachFrame, OPEN } from './relayed-frames.js'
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

/** The reply to the first hello comes only after a second hello. Later hellos get no reply. */
async function lateWelcomeRelay(target: string): Promise<{ address: string } & Disposable> {
  let hellos = 0
  const held: (() => void)[] = []
  const server = createServer((client) => {
    const node = connect(parseAddress(target)!)
    let isFirst = false
    forEachFrame(node, client, (frame) => {
      if (isFirst && hellos === 1) held.push(() => client.write(frame))
      else client.write(frame)
    })
    forEachFrame(client, node, (frame) => {
      const isHello = frame[4] === OPEN && frame.includes('Attach')
      if (isHello && ++hellos === 1) isFirst = true
      if (!isHello || hellos === 1) node.write(frame)
      else for (const send of held.splice(0)) send()
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close(),
  }
}

describe('a client that has lost its node, and whose next hello is answered after the limit', {
  skip: NO_TOOLS,
}, () => {
  const node = new ProxiedNode()

  /** Calls `check` when the client is attached again. */
  async function resumed(
    language: ClientLanguage,
    name: string,
    ttlMs: number,
    check: (client: ClientDriver, token: number, proxy: TcpProxy) => Promise<void>,
  ): Promise<void> {
    using relay = await lateWelcomeRelay(node.address)
    await using proxy = await TcpProxy.listen(node.address)
    await using client = await ClientDriver.connect(language, proxy.address, { ttlMs })
    const token = await client.call('lock', { name })
    proxy.target = relay.address
    proxy.refuse()
    proxy.heal()
    await client.call('lock', { name: `${name}/next` })
    await check(client, token, proxy)
  }

  scenario('keeps its locks with that welcome', (language, name) =>
    resumed(language, name, 30_000, async (client, token) => {
      assert.equal(await client.call('release', { token }), 'released')
    }),
  )

  // A client that counted from the welcome would hold the lock for a second after the next grant.
  fullScenario('counts its deadline from when that hello was sent', (language, name) =>
    resumed(language, name, 10_000, async (client, token, proxy) => {
      proxy.cut()
      await node.other.lock(name)
      assert.equal(await client.call('state', { token }), 'lost')
    }),
  )
})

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
