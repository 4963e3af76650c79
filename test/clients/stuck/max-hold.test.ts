import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { ClientDriver, fullScenario, scenario } from '../driver.js'
import { ProxiedNode } from '../proxied-node.js'
import { NO_TOOLS } from '../tools.js'

const DELAY_MS = 600_000
const LOST = /^lost .*it was held for longer than its maximum hold of/

describe('with a maximum hold, every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  async function assertCoolsDown(name: string, leastMs: number): Promise<void> {
    const { cooldownLeftMs } = await node.has(name, 0, 0)
    assert.ok(cooldownLeftMs > leastMs, `${name} is in cooldown for ${cooldownLeftMs} ms`)
  }

  scenario(
    'loses only that claim, and frees it after the margin and the lock delay',
    async (language, name) => {
      // The margin is 5 % of the TTL.
      await using client = await ClientDriver.connect(language, node.address, { ttlMs: 1_200_000 })
      const kept = await client.call('lock', { name: `${name}/kept` })
      const token = await client.call('lock', { name, maxHoldMs: 200, lockDelayMs: DELAY_MS })
      await client.call('permits', { name: `${name}/permits`, permits: 1, capacity: 1, maxHoldMs: 200 })
      await client.call('campaign', { name: `${name}/leader`, value: 'a', maxHoldMs: 200 })
      await client.event(LOST, 3)
      await assertCoolsDown(name, DELAY_MS)
      for (const kind of ['permits', 'leader']) await assertCoolsDown(`${name}/${kind}`, 0)
      assert.equal(await client.call('state', { token }), 'lost')
      await assert.rejects(client.call('progress', { token }), { kind: 'lost' })
      assert.equal(await client.call('release', { token: kept }), 'released')

      const reentrant = { name: `${name}/nested`, owner: 'a', reentrant: true }
      const outer = await client.call('lock', { ...reentrant, lockDelayMs: DELAY_MS })
      assert.equal(await client.call('lock', { ...reentrant, maxHoldMs: 200 }), outer)
      await client.event(LOST, 5)
      await assertCoolsDown(reentrant.name, DELAY_MS)

      void client.call('once', {
        name: `${name}/key`,
        pauses: true,
        maxHoldMs: 3_000,
        lockDelayMs: DELAY_MS,
      })
      await client.event(/^working$/)
      await assertCoolsDown(`${name}/key`, DELAY_MS)
    },
  )

  scenario(
    'keeps the lock while it makes progress, and makes a strict key unknown when it stalls',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address, { ttlMs: 20_000 })
      const token = await client.call('lock', { name, maxHoldMs: 3_000 })
      void client.call('once', {
        name: `${name}/key`,
        pauses: true,
        maxHoldMs: 3_000,
        lockDelayMs: 1,
      })
      await client.event(/^working$/)
      let isOver = false
      const next = node.other.once(`${name}/key`, assert.fail, { ttl: '1h' })
      const refused = assert.rejects(next, { outcome: 'unknown' }).finally(() => {
        isOver = true
      })
      for (; !isOver; await sleep(100)) await client.call('progress', { token })
      await refused
      assert.equal(await client.call('state', { token }), 'held')
      assert.ok((await node.other.lock(name)).token > token)
      assert.equal(await client.call('state', { token }), 'lost')
    },
  )

  fullScenario('stores the result of work that succeeds after its limit', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address, { ttlMs: 20_000 })
    const options = { pauses: true, maxHoldMs: 3_000, lockDelayMs: 1 }
    const running = client.call('once', { name, result: 'charged', ...options })
    await client.event(/^working$/)
    const next = () => node.other.once(name, () => 'charged twice', { ttl: '1h' })
    await assert.rejects(next(), { outcome: 'unknown' })
    await client.call('proceed', {})
    await assert.rejects(running, { kind: 'lost', outcome: 'done', message: /its maximum hold of/ })
    assert.equal(await next(), 'charged')
  })

  scenario(
    'keeps the lock delay if the program releases and closes before a node has the release',
    async (language, name) => {
      await using proxy = await TcpProxy.listen(node.address)
      await using client = await ClientDriver.connect(language, proxy.address, { ttlMs: 8_000 })
      const token = await client.call('lock', { name, maxHoldMs: 1_000, lockDelayMs: DELAY_MS })
      proxy.cut()
      await client.event(LOST)
      void client.call('release', { token })
      const closing = client.call('close', {})
      proxy.heal()
      await closing
      await assertCoolsDown(name, DELAY_MS / 2)
    },
  )
})
