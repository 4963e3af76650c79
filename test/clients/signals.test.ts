import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { eventually } from '../support/harness/eventually.js'
import { BusyRelay } from './busy-relay.js'
import { ClientDriver, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

describe('every client', { skip: NO_TOOLS, concurrency: true }, () => {
  const node = new ProxiedNode()

  scenario(
    'leaves no claim without a handle when its streams keep ending with BUSY',
    async (language, name) => {
      using relay = await BusyRelay.listen(node.address)
      await using client = await ClientDriver.connect(language, relay.address)
      const held = await node.other.lock(name)
      const waiting = client.call('lock', { name })
      await node.has(name, 1, 1)
      relay.endStreams(11)
      await eventually('the streams are ended', STEP_MS_MAX, () => relay.refusalsLeft === 0 || undefined)
      await held.release()
      await waiting.then(
        (token) => client.call('release', { token }),
        ({ kind, outcome }) => assert.deepEqual([kind, outcome], ['BUSY', 'not done']),
      )
      await node.has(name, 0, 0)
    },
  )

  scenario('signals a request to release, and late renewals', async (language, name) => {
    await using proxy = await TcpProxy.listen(node.address)
    await using client = await ClientDriver.connect(language, proxy.address, { ttlMs: 10_000 })
    await client.call('listen', { token: await client.call('lock', { name }) })
    await node.other.requestRelease(name, { note: 'deploy' })
    await client.event(/requested/)
    proxy.cut()
    await client.event(/unsure/)
    assert.deepEqual(client.events.slice(0, 2), ['requested deploy', 'unsure'])
  })

  scenario('keeps a minimum hold, and follows a group', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const cron = { name: `${name}/cron`, try: true, minHoldMs: 600_000 }
    await client.call('release', { token: await client.call('lock', cron) })
    await assert.rejects(client.call('lock', cron), { kind: 'timeout' })

    void client.call('observeGroup', { name })
    await client.event(/^members $/)
    const first = await node.other.group(name).join('a')
    await client.call('join', { name, value: 'b' })
    await client.event(/^members a,b$/)
    await first.release()
    await client.event(/^members b$/)
  })
})
