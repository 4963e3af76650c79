import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { fullTest } from '../support/full-run.js'
import { ClientDriver, connectAll, FULL_CLIENTS, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

const TIMEOUT = { kind: 'timeout', outcome: 'not done' }

describe('every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()

  scenario('tries, gives up, shares, and waits for several names at once', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const reader = await node.other.lock(name, { mode: 'shared' })
    await assert.rejects(client.call('lock', { name, try: true }), TIMEOUT)
    // A stalled machine looks like an outage.
    await assert.rejects(client.call('lock', { name, waitMs: 50 }), {
      ...TIMEOUT,
      kind: /timeout|unavailable/,
    })
    await node.has(name, 1, 0)
    const shared = await client.call('lock', { name, shared: true, try: true })
    assert.equal(await client.call('release', { token: shared }), 'released')

    const both = client.call('lock', { name, also: [`${name}/b`] })
    await node.has(`${name}/b`, 0, 1)
    await reader.release()
    const token = await both
    assert.ok(token > shared)
    assert.equal((await node.has(`${name}/b`, 1, 0)).holders[0]!.token, token)
    assert.equal(await client.call('state', { token }), 'held')

    const waiting = client.call('lock', { name })
    await node.has(name, 1, 1)
    await client.call('close', {})
    await assert.rejects(waiting, { kind: 'closed', outcome: 'not done' })
    await assert.rejects(client.call('lock', { name }), { kind: 'closed' })
    assert.equal(await client.call('state', { token }), 'released')
    await client.call('release', { token })
    await node.other.lock(name, { waitMs: 20_000 })
  })

  scenario('numbers permits, and lists members in order', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    const first = await client.call('permits', { name, permits: 1, capacity: 3 })
    const token = await client.call('permits', { name, permits: 2, capacity: 3 })
    assert.deepEqual(await client.call('permitNumbers', { token }), [1, 2])
    await assert.rejects(client.call('permits', { name, permits: 1, capacity: 4 }), { kind: 'CONFLICT' })
    const next = client.call('permits', { name, permits: 1, capacity: 3 })
    await node.has(name, 2, 1)
    await client.call('release', { token: first })
    assert.deepEqual(await client.call('permitNumbers', { token: await next }), [0])

    // They fill more than one page.
    const values = Array.from({ length: 1_001 }, (_, k) => String(k))
    const tokens = await Promise.all(values.map((value) => client.call('join', { name, value })))
    values.sort((a, b) => tokens[Number(a)]! - tokens[Number(b)]!)
    assert.deepEqual(await client.call('members', { name }), values)
  })

  scenario(
    'takes whichever names are free, each as a lock of its own',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      const names = Array.from({ length: 128 }, (_, k) => `${name}/${127 - k}`)
      await node.other.lock(names[1]!)
      const [first, second] = await client.call('lockAny', { names, count: 2 })
      assert.deepEqual([first![0], second![0]], [names[0], names[2]])
      await node.other.forceRelease(names[0]!)
      await client.event(/^lost/)
      assert.equal(await client.call('release', { token: second![1] }), 'released')

      for (const [bad, message] of [
        [{ count: 0 }, /count/],
        [{ count: 129 }, /count/],
        [{ names: [] }, /names/],
        [{ names: [...names, name] }, /128/],
        [{ names: [name, ''] }, /empty/],
        [{ names: names.map((each) => each.padEnd(511, 'x')) }, /bytes/],
      ] as [object, RegExp][])
        await assert.rejects(client.call('lockAny', { names, count: 1, ...bad }), {
          kind: /INVALID|LIMIT/,
          outcome: 'not done',
          message,
        })

      for (let round = 0; round < 10; round++) {
        const taking = client.call('lockAny', { names, count: 3 })
        await taking.cancel()
        await taking.then(
          (locks) => Promise.all(locks.map(([, token]) => client.call('release', { token }))),
          ({ kind }) => assert.equal(kind, 'cancelled'),
        )
      }
      for (const each of names.slice(2, 32)) await node.has(each, 0, 0)
      assert.equal((await client.call('lockAny', { names, count: 128 })).length, 127)
      assert.deepEqual(await client.call('lockAny', { names, count: 1 }), [])
    },
    FULL_CLIENTS,
  )

  scenario(
    'resizes a semaphore that old and new programs use',
    async (language, name) => {
      await using client = await ClientDriver.connect(language, node.address)
      const take = (capacity: number) => client.call('permits', { name, permits: 1, capacity })
      const tokens = [await take(1)]
      const waiting = take(1)
      await node.has(name, 1, 1)
      await client.call('resize', { name, capacity: 3 })
      tokens.push(await waiting, await take(3))
      await client.call('resize', { name, capacity: 1 })
      const last = take(3)
      await assert.rejects(client.call('unsetCapacity', { name }), { kind: 'CONFLICT', outcome: 'not done' })
      for (const [k, token] of tokens.entries()) {
        assert.equal((await node.has(name, 3 - k, 1)).capacity, 1)
        assert.equal(await client.call('release', { token }), 'released')
      }
      await client.call('release', { token: await last })
      for (const capacity of [0, -1, 65_537])
        await assert.rejects(client.call('resize', { name, capacity }), {
          kind: 'INVALID',
          message: /capacity/,
        })
      await client.call('unsetCapacity', { name })
      assert.equal((await node.other.get(name)).capacity, undefined)
    },
    FULL_CLIENTS,
  )

  scenario('observes every leader, and leads again after a forced release', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    void client.call('observe', { name })
    await client.event(/leader none/)
    const token = await client.call('campaign', { name, value: 'a' })
    assert.equal(await client.call('leader', { name }), 'a')
    const leading = client.call('lead', { name, value: 'b' })
    await node.other.forceRelease(name, { note: 'maintenance' })
    assert.match(await client.event(/^lost/), /by force: maintenance/)
    assert.equal(await client.call('release', { token }), 'lost')
    await client.event(/term begins/)
    await node.other.forceRelease(name)
    await client.event(/term begins/, 2)
    await leading.cancel()
    await client.event(/leader none/, 4)
    const shown = (word: string) =>
      client.events
        .filter((event) => event.startsWith(word))
        .join('')
        .replaceAll(word, '')
    assert.equal(shown('leader'), ' none a none b none b none')
    assert.equal(shown('term'), ' begins ends begins ends')
  })

  scenario('leaves no lock behind when a cancellation races the grant', async (language, name) => {
    await using client = await ClientDriver.connect(language, node.address)
    for (let round = 0; round < 30; round++) {
      const held = await node.other.lock(name, { waitMs: 30_000 })
      const waiting = client.call('lock', { name })
      if (round % 3 > 0) await node.has(name, 1, 1)
      const released = held.release()
      if (round % 3 === 2) await released
      await waiting.cancel()
      await waiting.then(
        (token) => client.call('release', { token }),
        ({ kind }) => assert.equal(kind, 'cancelled'),
      )
    }
    await node.has(name, 0, 0)
  })

  it('shares the results of once with the other languages', async () => {
    await using clients = await connectAll(node.address)
    const result = { text: 'ü<\u{1f512}\ufffd\n\0', list: [1, 2.5, null, true] }
    for (const [k, first] of clients.entries()) {
      const name = `once/${k}`
      if (first.isFull)
        await assert.rejects(first.call('once', { name, strict: false, fails: true }), { outcome: 'unknown' })
      else await assert.rejects(first.call('once', { name, ends: 'not done' }), { outcome: 'not done' })
      const running = first.call('once', { name, result, pauses: true, fingerprint: 'first' })
      await first.event(/working/, 2)
      const waiting = clients.map((client) => client.call('once', { name, result: 'again' }))
      await node.has(name, 1, clients.length)
      await first.call('proceed', {})
      for (const call of [running, ...waiting]) assert.deepEqual(await call, result)

      await first.call('once', { name: `${name}/empty` })
      await assert.rejects(first.call('once', { name: `${name}/large`, result: 'x'.repeat(20_000) }), {
        outcome: 'done',
      })
      for (const client of clients) {
        await assert.rejects(client.call('once', { name, fingerprint: 'other' }), { kind: 'CONFLICT' })
        assert.equal(await client.call('once', { name: `${name}/empty`, result: 'again' }), null)
        await assert.rejects(client.call('once', { name: `${name}/large` }), {
          kind: 'no result',
          outcome: 'done',
        })
      }
    }
  })

  fullTest('does not take over the strict work of a closed client of any language', async () => {
    await using others = await connectAll(node.address)
    await using closed = await connectAll(node.address, { ttlMs: 5_000 })
    const trials = closed.map(async (client, k) => {
      const work = { name: `strict/${k}`, strict: true, lockDelayMs: 1 }
      void client.call('once', { ...work, pauses: true })
      await client.event(/working/)
      await client.call('close', {})
      // The key stays held for as long as its work runs.
      client.signal('SIGKILL')
      for (const other of others)
        await assert.rejects(other.call('once', work), { kind: 'no result', outcome: 'unknown' })
    })
    await Promise.all(trials)
  })
})
