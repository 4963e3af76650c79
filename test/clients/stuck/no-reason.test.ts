// runner: full-only
import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { ClientDriver, scenario } from '../driver.js'
import { EditingRelay } from '../editing-relay.js'
import { ProxiedNode } from '../proxied-node.js'
import { NO_TOOLS } from '../tools.js'

describe('every client', { skip: NO_TOOLS, concurrency: true }, () => {
  const node = new ProxiedNode()

  scenario('reports long waits, but no standby, if its node gives no reason', async (language, name) => {
    using relay = await EditingRelay.listen(node.address, { dropsReasons: true })
    await using _held = await node.other.lock(`${name}/held`)
    await using _leader = await node.other.election(`${name}/led`).campaign('a')
    await using client = await ClientDriver.connect(language, relay.address, { ttlMs: 5_000, reports: true })
    void client.call('campaign', { name: `${name}/led`, value: 'b' })
    await node.has(`${name}/led`, 1, 1)
    await client.call('lock', { name: `${name}/own` })
    for (const suffix of ['own', 'held']) void client.call('lock', { name: `${name}/${suffix}` })
    await client.event(/still waiting for ".*\/own" after .*: held by this same program for /)
    await client.event(/still waiting for ".*\/held" after .*: the node gives no reason$/)
    assert.doesNotMatch(client.events.join('\n'), /\/led"/)
  })
})
