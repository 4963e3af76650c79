import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { eventually } from '../support/harness/eventually.js'
import { ClientDriver, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

/** Resets the connections, with the replies that are still on their way. */
function reconnect(proxy: TcpProxy): void {
  proxy.refuse()
  proxy.heal()
}

describe('on a failing network, every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  scenario(
    'leaves a connection that has gone silent, and keeps its place in the queue',
    async (language, name) => {
      await using one = await TcpProxy.listen(node.address)
      await using other = await TcpProxy.listen(node.address)
      other.refuse()
      await using client = await ClientDriver.connect(language, `${one.address},${other.address}`)
      const token = await client.call('lock', { name })
      const first = client.call('lock', { name })
      await node.has(name, 1, 1)
      const second = node.other.lock(name)
      await node.has(name, 1, 2)
      one.cut()
      other.heal()
      assert.equal(await client.call('release', { token }), 'released')
      await client.call('release', { token: await first })
      await second
    },
  )

  scenario('performs a request once when its reply is lost', async (language, name) => {
    await using proxy = await TcpProxy.listen(node.address)
    await using client = await ClientDriver.connect(language, proxy.address)
    proxy.cut('back')
    const acquiring = client.call('lock', { name, shared: true })
    const { token } = (await node.has(name, 1, 0)).holders[0]!
    reconnect(proxy)
    assert.equal(await acquiring, token)

    proxy.cut('back')
    const releasing = client.call('release', { token })
    await node.has(name, 0, 0)
    reconnect(proxy)
    assert.equal(await releasing, 'released')
  })

  scenario('learns from its release that the lock was taken by force', async (language, name) => {
    await using proxy = await TcpProxy.listen(node.address)
    await using client = await ClientDriver.connect(language, proxy.address)
    const token = await client.call('lock', { name })
    proxy.refuse()
    await node.other.forceRelease(name)
    const releasing = client.call('release', { token })
    await client.call('state', { token })
    proxy.heal()
    assert.equal(await releasing, 'lost')
  })

  scenario(
    'does not keep a grant that was cancelled or taken while its reply was lost',
    async (language, name) => {
      await using proxy = await TcpProxy.listen(node.address)
      await using client = await ClientDriver.connect(language, proxy.address)
      proxy.cut('back')
      const cancelled = client.call('lock', { name })
      const taken = client.call('lock', { name: `${name}/taken` })
      await node.has(name, 1, 0)
      await node.has(`${name}/taken`, 1, 0)
      proxy.refuse()
      await cancelled.cancel()
      await assert.rejects(cancelled, { kind: 'cancelled' })
      await node.other.forceRelease(`${name}/taken`)
      proxy.heal()
      await assert.rejects(taken, { kind: 'lost', outcome: 'not done' })
      await node.other.lock(name, { waitMs: 30_000 })
    },
  )

  scenario(
    'loses its session in an outage, then stores its result, leads and observes again',
    async (language, name) => {
      await using proxy = await TcpProxy.listen(node.address)
      await using client = await ClientDriver.connect(language, proxy.address, { ttlMs: 8_000 })
      const election = `${name}/election`
      void client.call('observe', { name: election })
      void client.call('lead', { name: election, value: 'a' })
      const running = client.call('once', { name, result: 'charged', pauses: true })
      for (const event of [/working/, /leader a/, /term begins/]) await client.event(event)
      const { token } = (await node.has(name, 1, 0)).holders[0]!
      proxy.refuse()
      const waiting = client.call('lock', { name: `${name}/other` })
      await eventually(
        'the lock is unsure',
        STEP_MS_MAX,
        async () => (await client.call('state', { token })) === 'unsure' || undefined,
      )
      await client.event(/term ends/)
      await assert.rejects(waiting, { kind: 'unavailable', outcome: 'not done' })

      const next = node.other.once(name, () => 'charged twice', { ttl: '1h' })
      await client.call('proceed', {})
      proxy.heal()
      await assert.rejects(running, { kind: 'lost', outcome: 'done' })
      assert.equal(await next, 'charged')
      assert.equal(await client.call('state', { token }), 'lost')
      await client.event(/term begins/, 2)
      await client.event(/leader a/, 2)
    },
  )
})
