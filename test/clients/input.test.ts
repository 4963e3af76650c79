import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { describe, it } from 'node:test'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { ClientDriver, connectOnce, fullScenario, LANGUAGES, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

const BAD_ADDRESSES = {
  localhost: /has no port/,
  ':7101': /has no host/,
  'localhost:http': /port that is not/,
  'https://localhost:7101': /has a scheme/,
  'localhost:7101/locks': /has a path/,
  ' , ': /no address/,
}
const SOON = { connectTimeoutMs: 5_000 }

describe('every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  scenario(
    'reads addresses as people write them, and names the cause of bad input',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      const connect = (addresses: string, ttlMs = 60_000) =>
        client.call('connect', { addresses, ttlMs, connectTimeoutMs: 30_000 })
      const invalid = (message: RegExp) => ({ kind: 'INVALID', outcome: 'not done', message })
      for (const [address, cause] of Object.entries(BAD_ADDRESSES))
        await assert.rejects(connect(address), invalid(cause))
      for (const ttlMs of [-1, 10, 1e9]) await assert.rejects(connect(node.address, ttlMs), invalid(/ttl/i))
      await connect(` "grpc://${node.address}/"\n`)
      await connect(JSON.stringify([node.nowhere.address, node.address]))
      await connect(`${node.nowhere.address}; ${node.address.replace('127.0.0.1', 'localhost')}`)

      const token = await client.call('lock', { name })
      const refused = { kind: /INVALID|LIMIT/, outcome: 'not done', message: /name|bytes/ }
      for (const bad of ['', 'a\nb', 'x'.repeat(513), 'x'.repeat(100_000)])
        await assert.rejects(client.call('lock', { name: bad }), refused)
      await assert.rejects(
        client.call('lock', { name, also: Array.from({ length: 600 }, (_, k) => `${k}`) }),
        refused,
      )
      await assert.rejects(
        client.call('permits', { name: `${name}/s`, permits: 3, capacity: 2 }),
        invalid(/permits/),
      )
      assert.equal(await client.call('release', { token }), 'released')
    },
  )

  // The TypeScript client falls back to gRPC.
  fullScenario(
    'explains a server that speaks only HTTP/2',
    async (language) => {
      const server = createServer().listen(0, '127.0.0.1').unref()
      await once(server, 'listening')
      const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
      await assert.rejects(connectOnce(language, address, SOON), {
        kind: 'unavailable',
        message: /it may be an HTTP\/2 proxy/,
      })
    },
    ['Python', 'Go', 'Java'],
  )

  it('opens no session while its addresses lead to two clusters of the same name', async () => {
    await using rival = await LocalCluster.start({ nodes: 1 })
    const addresses = `${node.address},${rival.addresses}`
    await Promise.all(
      LANGUAGES.map((language) =>
        assert.rejects(connectOnce(language, addresses, SOON), /in another cluster/),
      ),
    )
  })
})
