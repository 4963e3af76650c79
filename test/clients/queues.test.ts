import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { connect } from '../../src/client/index.js'
import { fullTest } from '../support/full-run.js'
import { ChangingCluster } from '../support/harness/changing-cluster.js'
import { eventually } from '../support/harness/eventually.js'
import { ClientDriver, connectAll, fullScenario, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { stateText } from './state-text.js'
import { NO_TOOLS } from './tools.js'

describe('every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  /** Waits until the only member is newer than this token. */
  const memberAfter = (name: string, token: number) =>
    eventually(`${name} has a member after ${token}`, STEP_MS_MAX, async () => {
      const members = await node.other.group(name).members()
      return members.length === 1 && members[0]!.token > token ? members[0] : undefined
    })
  const isEmpty = (name: string) =>
    eventually(
      `${name} is empty`,
      STEP_MS_MAX,
      async () => (await node.other.get(name)).memberCount === 0 || undefined,
    )

  scenario('stays in a group through losses, until it is cancelled or closed', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const staying = client.call('stay', { name, value: 'host-a' })
    const first = await memberAfter(name, 0)
    await node.other.forceRelease(name, { token: first.token })
    const second = await memberAfter(name, first.token)
    assert.equal(second.data, 'host-a')
    await staying.cancel()
    await assert.rejects(staying, { kind: 'cancelled' })
    await isEmpty(name)

    const last = client.call('stay', { name, value: 'host-a' })
    await memberAfter(name, second.token)
    await assert.rejects(client.call('stay', { name: '', value: '' }), { kind: 'INVALID' })
    await client.call('close', {})
    await assert.rejects(last, { kind: 'closed' })
    await isEmpty(name)
  })

  fullScenario('is back in its group after an outage that has cost its session', async (language, name) => {
    await using proxy = await TcpProxy.listen(node.address)
    const options = { ttlMs: 3_000, connectTimeoutMs: 1_500, lazy: true, reports: true }
    await using client = await ClientDriver.connect(language, proxy.address, options)
    void client.call('stay', { name, value: 'host-a' })
    const { token } = await memberAfter(name, 0)
    proxy.refuse()
    await isEmpty(name)
    await client.event(/^report .*the membership of .* keeps failing/)
    proxy.heal()
    assert.equal((await memberAfter(name, token)).data, 'host-a')
  })

  scenario('sees its place in a queue, follows it, and changes its value', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const readsTheSame = async () =>
      assert.equal(await client.call('get', { name }), stateText(await node.other.get(name)))
    await readsTheSame()
    const holder = await node.other.lock(name, { mode: 'shared', label: 'first', data: 'ü' })
    const watching = client.call('watch', { name })
    assert.equal(await client.event(/^state/), `state ${stateText(await node.other.get(name))}`)
    const ahead = node.other.lock(name, { label: 'second' })
    await node.has(name, 1, 1)
    const waiting = client.call('lock', { name, owner: 'me' })
    await node.has(name, 1, 2)
    await readsTheSame()
    await holder.release()
    await (await ahead).release()
    const token = await waiting
    await client.call('update', { token, value: 'busy' })
    assert.equal((await node.other.get(name)).holders[0]!.data, 'busy')
    await assert.rejects(client.call('update', { token, value: 'x'.repeat(20_000) }), {
      kind: /INVALID|LIMIT/,
      outcome: 'not done',
    })
    await node.other.forceRelease(name)
    await client.event(/^lost/)
    await assert.rejects(client.call('update', { token, value: 'late' }), {
      kind: 'lost',
      outcome: 'not done',
    })
    await client.event(/^left .*:me$/)
    assert.deepEqual(
      client.events.flatMap((event) => /^(\w+) \d+:\d+:(\w+:.*?):/.exec(event)?.slice(1).join(' ') ?? []),
      [
        'queued exclusive:',
        'queued exclusive:',
        'left shared:ü',
        'granted exclusive:',
        'left exclusive:',
        'granted exclusive:',
        'updated exclusive:busy',
        'left exclusive:busy',
      ],
    )
    await watching.cancel()
    await assert.rejects(watching, { kind: 'cancelled' })
    await assert.rejects(client.call('get', { name: '' }), { kind: 'INVALID' })
  })

  fullTest(
    'that only watches and observes follows the cluster while all its members are replaced',
    async () => {
      await using cluster = await ChangingCluster.start()
      await using clients = await connectAll(cluster.addresses, { lazy: true })
      for (const client of clients)
        for (const op of ['observe', 'observeGroup', 'watch'] as const) void client.call(op, { name: op })
      for (const client of clients)
        for (const first of [/^leader/, /^members/, /^state/]) await client.event(first)
      for (const old of [1, 2, 3]) {
        cluster.addresses += `,${(await cluster.join(old + 3)).client}`
        await cluster.operate('members', 'remove', String(old))
        await cluster.node(old).stop()
      }
      await using keeper = await connect(cluster.addresses, {
        ttlMs: STEP_MS_MAX,
        connectTimeoutMs: STEP_MS_MAX,
      })
      await using _leader = await keeper.election('observe').campaign('new')
      await using _member = await keeper.group('observeGroup').join('new')
      await using _lock = await keeper.lock('watch', { data: 'new' })
      for (const client of clients)
        for (const news of [/^leader new/, /^members new/, /^(granted|state) .*:new:/])
          await client.event(news)
    },
  )

  scenario('lists the names with a prefix, over several pages', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    assert.deepEqual(await client.call('list', { name }), [])
    const held = await Promise.all([
      ...Array.from({ length: 100 }, (_, k) => node.other.group(`${name}/${k}`).join(`${k}`)),
      node.other.semaphore(`${name}/pool`, { capacity: 2 }).acquire(),
    ])
    const states = await Array.fromAsync(node.other.list(name), stateText)
    assert.equal(states.length, 101)
    assert.deepEqual(await client.call('list', { name }), states)
    await Promise.all(held.map((each) => each.release()))
  })
})
