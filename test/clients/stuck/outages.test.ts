import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { describe } from 'node:test'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { initNode } from '../../support/harness/init.js'
import { ClientDriver, connectAll, STEP_MS_MAX, scenario } from '../driver.js'
import { ProxiedNode } from '../proxied-node.js'
import { NO_TOOLS } from '../tools.js'

describe('every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  fullTest('observes the leader of a cluster that has replaced the old one', async () => {
    await using cluster = await LocalCluster.start({ nodes: 1 })
    const elect = async (value: string) => {
      const keeper = await connect(cluster.addresses, { ttlMs: 600_000, connectTimeoutMs: STEP_MS_MAX })
      await keeper.election('primary').campaign(value)
      return keeper
    }
    await using old = await elect('old')
    await using observers = await connectAll(cluster.addresses)
    for (const observer of observers) void observer.call('observe', { name: 'primary' })
    for (const observer of observers) await observer.event(/^leader old$/)
    // The new leader is elected first, so the new cluster has reached the revision of the observers.
    for (const observer of observers) observer.signal('SIGSTOP')
    await cluster.node(1).kill()
    await old.close({ waitFor: 'work' })
    rmSync(cluster.dataDirectory(1), { recursive: true })
    await initNode(`${cluster.directory}/node-1.yaml`, 1)
    await cluster.node(1).start()
    await using _new = await elect('new')
    for (const observer of observers) observer.signal('SIGCONT')
    for (const observer of observers) await observer.event(/^leader new$/)
  })

  scenario(
    'starts while the cluster is down, says why its campaign fails, and leads when it is back',
    async (language, name) => {
      await using proxy = await TcpProxy.listen(node.address)
      proxy.refuse()
      const options = { lazy: true, reports: true, connectTimeoutMs: 1_500 }
      await using client = await ClientDriver.connect(language, proxy.address, options)
      void client.call('lead', { name, value: 'a' })
      await assert.rejects(client.call('lock', { name: `${name}/a`, try: true }), {
        kind: 'unavailable',
        outcome: 'not done',
      })
      assert.ok((await client.event(/^report .*campaign/)).includes(proxy.address), client.events.join('\n'))
      proxy.heal()
      await client.event(/^term begins$/)
    },
  )

  scenario('says without a logger that a lazy observer reaches no node', async (language, name) => {
    await using proxy = await TcpProxy.listen(node.address)
    proxy.refuse()
    await using client = await ClientDriver.connect(language, proxy.address, {
      lazy: true,
      connectTimeoutMs: 1_500,
    })
    const observing = [
      client.call('observe', { name }),
      client.call('observeGroup', { name: `${name}/group` }),
    ]
    if (language === 'TypeScript') {
      for (const iterator of observing) await assert.rejects(iterator, { kind: 'unavailable' })
      return
    }
    const warning = new RegExp(`the watch of .* keeps failing: .*${proxy.address}`, 'g')
    await eventually('both warn', STEP_MS_MAX, () => client.stderr.match(warning)?.[1])
    proxy.heal()
    await client.event(/^leader none$/)
    await client.event(/^members/)
  })

  scenario(
    'enters a read again, is refused a deadlock, and passes waiters with its priority',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      const read = { name, shared: true, owner: 'a', reentrant: true }
      const token = await client.call('lock', read)
      const writing = node.other.lock(name)
      await node.has(name, 1, 1)
      assert.equal(await client.call('lock', read), token)
      await assert.rejects(client.call('lock', { name, owner: 'a' }), { kind: 'DEADLOCK' })
      const urgent = client.call('lock', { name, priority: 9 })
      await node.has(name, 1, 2)
      await client.call('release', { token })
      assert.equal((await node.other.get(name)).holders[0]?.token, token)
      await client.call('release', { token })
      const next = await urgent
      await client.call('release', { token: next })
      assert.ok((await writing).token > next)
    },
  )
})
