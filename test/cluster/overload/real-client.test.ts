// runner: full-only

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { connect, type LockkeeperError } from '../../../src/client/index.js'
import { OneNode, until } from '../../unit/service/one-node.js'

describe('the client at a real node', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  it('keeps slots for releases when it has very many requests in progress', async () => {
    const busy = await connect(node.address)
    const other = await connect(node.address)
    const mine = await busy.lock('mine')
    const theirs = await other.lock('busy')
    const refused: LockkeeperError[] = []
    for (let k = 0; k < 65_536; k++)
      busy.lock('busy').catch((error: LockkeeperError) => {
        if (error.code !== 'CLOSED') refused.push(error)
      })
    await until(async () => (await other.get('busy')).waiterCount + refused.length === 65_536, 60_000)
    assert.equal(await mine.release(), 'released')
    assert.deepEqual([...new Set(refused.map(({ code }) => code))], ['LIMIT'])
    assert.match(refused[0]!.message, /may have 64512 requests.*; open another session/)
    await busy.close()
    await until(async () => (await other.get('busy')).waiterCount === 0, 60_000)
    assert.equal(await theirs.release(), 'released')
    await other.close()
  })

  it('keeps its session when it is given a request that no node would decode', async () => {
    await using keeper = await connect(node.address)
    const held = await keeper.lock('kept')
    const names = Array.from({ length: 1_000 }, (_, k) => `name/${k}`)
    await assert.rejects(keeper.lock('large', { data: 'x'.repeat(100_000) }), { code: 'LIMIT' })
    await assert.rejects(keeper.lock(names), { code: 'LIMIT' })
    assert.equal(await held.release(), 'released')
  })

  it('reports that it was closed in the middle of withLock, unless the work had released the lock', async () => {
    const keeper = await connect(node.address)
    assert.equal(await keeper.withLock('early', (lock) => lock.release()), 'released')
    await assert.rejects(
      keeper.withLock('closed', () => keeper.close()),
      { name: 'LockLostError' },
    )
  })

  it('leaves no claim behind if it is closed while it waits', async () => {
    await using other = await connect(node.address)
    const keeper = await connect(node.address)
    await using held = await other.lock('contended')
    const waiting = keeper.lock('contended')
    await until(async () => (await other.get('contended')).waiterCount === 1)
    const [, closed] = await Promise.all([
      assert.rejects(waiting, { name: 'KeeperClosedError' }),
      keeper.close().then(() => other.get('contended')),
    ])
    assert.deepEqual([closed.waiterCount, closed.holders[0]?.token], [0, held.token])
  })
})
