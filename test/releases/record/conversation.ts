import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper } from '../../../src/client/index.js'
import { OneNode } from '../../unit/service/one-node.js'
import type { Exchange } from '../conversation.js'
import { DAY_MS } from './log-writer.js'

/** The node has said all that it has to say by then, so that each exchange is complete. */
const SETTLED_MS = 100

/** Records the bytes between this build's client and a new node. */
export async function recordConversation(): Promise<Exchange[]> {
  const node = await OneNode.start()
  const exchanges: Exchange[] = []
  const proxy = createServer(async (client) => {
    assert.equal(exchanges.length, 0, 'the client has made a second connection')
    const server = createConnection(Number(node.address.split(':')[1]), '127.0.0.1')
    server.pipe(client)
    server.on('data', (bytes) => {
      exchanges.at(-1)!.received += bytes.toString('latin1')
    })
    for await (const bytes of client) {
      exchanges.push({ sent: bytes.toString('latin1'), received: '' })
      server.write(bytes)
      await sleep(SETTLED_MS)
    }
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`
  await converse(await connect(address, { ttlMs: DAY_MS, label: 'recorded' }))
  const recorded = structuredClone(exchanges)
  await node.stop()
  return recorded
}

async function converse(keeper: Keeper): Promise<void> {
  const first = await keeper.lock('orders/zählt')
  assert.equal(await keeper.lock('orders/zählt', { ifAvailable: true }), null)
  await assert.rejects(keeper.lock('orders/zählt', { signal: AbortSignal.timeout(5 * SETTLED_MS) }))
  const second = keeper.lock(['orders/zählt', 'orders/2'])
  await sleep(5 * SETTLED_MS)
  await first.release()
  await keeper.get('orders/zählt')
  await (await second).release()
  await keeper.lock('document', { mode: 'shared' })
  await keeper.semaphore('pool', { capacity: 3 }).acquire()
  await assert.rejects(keeper.semaphore('pool', { capacity: 4 }).acquire(), { code: 'CONFLICT' })
  await keeper.election('leader').campaign('host:1')
  await keeper.group('team').join('host:1')
  for (const result of ['first', 'second']) await keeper.once('charge', () => result, { ttl: DAY_MS })
  for await (const _ of keeper.watch('leader')) break
  await keeper.close({ waitFor: 'work' })
}
