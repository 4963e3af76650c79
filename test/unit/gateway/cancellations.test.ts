import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode } from '../service/one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from '../service/plain.js'

const { path, requestSerialize, responseDeserialize } = LockkeeperService.getName

it('a gRPC call goes on waiting while its client cancels 2,000 others before their requests', async (t) => {
  const node = await OneNode.start()
  t.after(() => node.stop())
  const [holder, waiter] = [await node.openSession(600_000), await node.openSession(600_000)]
  const claim = { ...PLAIN_CLAIM, seq: 1, names: ['a'] }
  const { token } = await node.call('acquire', { ...claim, session: holder })
  const waiting = node.call('acquire', { ...claim, session: waiter }, 600_000).catch((error) => error)

  for (let round = 0; round < 8; round++) {
    const calls = Array.from({ length: 250 }, () =>
      node.client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, () => undefined),
    )
    // The node has begun them when a later call ends. That one may be refused with the connection that is replaced.
    await node.call('getStatus', {}).catch(() => undefined)
    for (const call of calls) call.cancel()
  }

  await node.call('release', { ...PLAIN_RELEASE, session: holder, seq: 2, token }, 60_000)
  const granted = await waiting
  assert.ok(granted.token > token, String(granted))
})
