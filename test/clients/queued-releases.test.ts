import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { eventually } from '../support/harness/eventually.js'
import { BusyRelay } from './busy-relay.js'
import { ClientDriver, FULL_CLIENTS, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

/** A client that waited for a refused release would not give up within a test. */
const PATIENT = { connectTimeoutMs: 5 * STEP_MS_MAX }

async function acceptAfterRefusals(relay: BusyRelay, count: number): Promise<void> {
  const goal = relay.refusedReleases + count
  await eventually('releases are repeated', STEP_MS_MAX, () => relay.refusedReleases >= goal || undefined)
  relay.refusesReleases = false
}

describe('without waiting for its releases, every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  function whileBusy(
    title: string,
    run: (client: ClientDriver, name: string, relay: BusyRelay) => Promise<void>,
  ) {
    scenario(
      title,
      async (language, name) => {
        using relay = await BusyRelay.listen(node.address)
        await using client = await ClientDriver.connect(language, relay.address, PATIENT)
        relay.refusesReleases = true
        await run(client, name, relay)
      },
      FULL_CLIENTS,
    )
  }

  whileBusy(
    'goes on, sends the next acquire at once, and repeats the release',
    async (client, name, relay) => {
      const [first] = await client.call('cycle', { name, count: 1 })
      assert.equal(await client.call('state', { token: first! }), 'released')
      await client.call('lock', { name: `${name}/other`, try: true })
      const next = client.call('cycle', { name, count: 1, fails: true })
      await node.has(name, 1, 1)
      relay.refusesReleases = false
      await assert.rejects(next, { outcome: 'unknown' })
      await node.has(name, 0, 0)
    },
  )

  whileBusy('is not refused because of a claim that it has released', async (client, name, relay) => {
    const [any, once, pool, resized] = [`${name}/a`, `${name}/o`, `${name}/p`, `${name}/r`]
    await client.call('resize', { name: resized, capacity: 2 })
    for (const each of [name, any, once]) await client.call('cycle', { name: each, count: 1 })
    for (const each of [pool, resized]) await client.call('cycle', { name: each, count: 1, capacity: 2 })
    const [taken, result] = await Promise.all([
      client.call('lockAny', { names: [any], count: 1 }),
      client.call('once', { name: once, result: 'done' }),
      client.call('lock', { name, try: true }),
      client.call('permits', { name: pool, permits: 1, capacity: 3 }),
      client.call('unsetCapacity', { name: resized }),
      acceptAfterRefusals(relay, 15),
    ])
    assert.deepEqual([taken.length, result], [1, 'done'])
  })

  whileBusy(
    'leaves nothing of a cancelled try, and finishes the release when it closes',
    async (client, name, relay) => {
      await client.call('cycle', { name, count: 1, lockDelayMs: 10 * STEP_MS_MAX })
      const cancelled = client.call('lock', { name, try: true })
      await client.call('lock', { name: `${name}/other` })
      await cancelled.cancel()
      await assert.rejects(cancelled, { kind: 'cancelled' })
      relay.refusesReleases = false
      await client.call('close', {})
      await client[Symbol.asyncDispose]()
      await node.other.lock(name, { waitMs: STEP_MS_MAX / 2 })
    },
  )

  whileBusy('waits when 1,024 releases are queued', async (client, name, relay) => {
    let ended = 0
    const cycle = () =>
      client.call('cycle', { name, count: 1, capacity: 2_000, pauses: true }).then(() => ended++)
    const cycling = Promise.all(Array.from({ length: 1_030 }, cycle))
    await client.event(/working/, 1_030)
    await client.call('proceed', {})
    await eventually('the releases are queued', STEP_MS_MAX, () => ended >= 1_024 || undefined)
    await client.call('lock', { name: `${name}/other` })
    assert.equal(ended, 1_024)
    relay.refusesReleases = false
    await cycling
    await node.has(name, 0, 0)
  })

  whileBusy('reports a loss that it knows of', async (client, name) => {
    const working = client.call('cycle', { name, count: 1, pauses: true })
    await client.event(/working/)
    await node.other.forceRelease(name)
    await client.event(/^lost/)
    await client.call('proceed', {})
    await assert.rejects(working, { kind: 'lost' })
  })

  whileBusy('shows a loss that only the reply reveals', async (client, name, relay) => {
    const [token] = await client.call('cycle', { name, count: 1 })
    await node.other.forceRelease(name)
    relay.refusesReleases = false
    await client.call('lock', { name, try: true })
    assert.equal(await client.call('release', { token: token! }), 'lost')
  })
})
