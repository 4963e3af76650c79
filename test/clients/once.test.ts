import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { NotDoneError } from '../../src/client/index.js'
import { type ClientDriver, type ClientLanguage, connectAll, LANGUAGES, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, pathWithCommand, shell } from './tools.js'

const UNKNOWN = { outcome: 'unknown' }
const BLOCKED = { kind: 'no result', ...UNKNOWN, message: /lockkeeper settle.*To avoid this/ }

describe('work that is done once', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()
  let clients: ClientDriver[] & AsyncDisposable
  before(async () => {
    clients = await connectAll(node.address)
  })
  after(() => clients?.[Symbol.asyncDispose]())

  function inEach(
    title: string,
    run: (client: ClientDriver, name: string) => Promise<void>,
    languages: readonly ClientLanguage[] = LANGUAGES,
  ): void {
    scenario(title, (language, name) => run(clients[LANGUAGES.indexOf(language)]!, name), languages)
  }

  async function assertBlocked(name: string): Promise<void> {
    for (const client of clients)
      for (const strict of [true, false]) await assert.rejects(client.call('once', { name, strict }), BLOCKED)
  }

  // Go does not cancel strict work with its caller.
  for (const [end, languages] of [
    ['forced', LANGUAGES],
    ['cancelled', LANGUAGES.filter((each) => each !== 'Go')],
  ] as const)
    inEach(
      `is not repeated after it was ${end}`,
      async (client, name) => {
        client.events.length = 0
        const running = client.call('once', { name, lockDelayMs: 1, ends: 'when stopped' })
        await client.event(/working/)
        await (end === 'forced' ? node.other.forceRelease(name) : running.cancel())
        await assert.rejects(running, UNKNOWN)
        await assertBlocked(name)
      },
      languages,
    )

  inEach('is not repeated after a timeout', async (client, name) => {
    await assert.rejects(client.call('once', { name, ends: 'timed out' }), UNKNOWN)
    await assertBlocked(name)
  })

  inEach('is repeated only if it declares that it has done nothing', async (client, name) => {
    await assert.rejects(client.call('once', { name, ends: 'not done' }), {
      outcome: 'not done',
    })
    await assert.rejects(client.call('once', { name, fails: true }), {
      kind: 'other',
      ...UNKNOWN,
    })
    await assertBlocked(name)
  })

  inEach('does not take the declaration of nested work for its own', async (client, name) => {
    await assert.rejects(client.call('once', { name, ends: 'nested not done' }), UNKNOWN)
    await assertBlocked(name)
  })

  inEach('runs in a waiter when the first caller has done nothing', async (client, name) => {
    let decline = (_: Error): void => undefined
    const declined = new Promise((_, reject) => {
      decline = reject
    })
    const failed = assert.rejects(node.other.once(name, () => declined, { ttl: '1h' }))
    await node.has(name, 1, 0)
    const waiting = client.call('once', { name, result: 'second' })
    await node.has(name, 1, 1)
    decline(new NotDoneError('declined'))
    await failed
    assert.equal(await waiting, 'second')
    assert.equal(await node.other.once(name, () => 'third', { ttl: '1h' }), 'second')
  })

  inEach('is refused for a key whose id is missing', async (client) => {
    for (const id of ['', 'undefined', 'None', '<nil>', 'null'])
      await assert.rejects(client.call('once', { name: `orders/${id}` }), {
        kind: 'INVALID',
        outcome: 'not done',
      })
  })

  inEach('does not report the error of another call that has cancelled its wait', async (client, name) => {
    let finish = (_: unknown): void => undefined
    const finished = new Promise((resolve) => {
      finish = resolve
    })
    const first = node.other.once(name, () => finished, { ttl: '1h' })
    await node.has(name, 1, 0)
    const waiting = client.call('once', { name })
    await node.has(name, 1, 1)
    await waiting.cancel({ afterDone: true })
    // A cancellation of asyncio has no outcome of its own.
    await assert.rejects(waiting, {
      kind: 'cancelled',
      outcome: name.startsWith('Python') ? 'unknown' : 'not done',
    })
    await node.has(name, 1, 0)
    finish(null)
    await first
  })

  it('by the command line is repeated only if it did not start or has done nothing', async () => {
    const script = `once() { lockkeeper once strict --fingerprint same "$@" || echo $?; }
      once -- ./missing
      once --not-done-code 3 -- sh -c 'exit 3'
      once --not-done-code 3 -- sh -c 'exit 1'
      once --strict -- echo again`
    assert.equal(
      await shell(script, { PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: node.address }),
      '127\n3\n1\n73\n',
    )
  })

  it('is recorded as done when the quota of results is full, and new work does not begin', async () => {
    const { quotaBytes } = (await node.other.status()).results!
    for (const [k, client] of clients.entries()) {
      const [stored, running, refused] = [`full/${k}/stored`, `full/${k}/running`, `full/${k}/refused`]
      await client.call('once', { name: stored, result: 7 })
      client.events.length = 0
      const result = 'x'.repeat(10_000)
      const working = client.call('once', { name: running, pauses: true, result })
      await client.event(/working/)
      await node.other.setResultQuota(1)
      await using _ = { [Symbol.asyncDispose]: () => node.other.setResultQuota(quotaBytes) }
      await assert.rejects(client.call('once', { name: refused }), {
        kind: 'LIMIT',
        outcome: 'not done',
      })
      assert.equal(await client.call('once', { name: stored }), 7)
      await client.call('proceed', {})
      assert.equal(await working, result)
      await assert.rejects(client.call('once', { name: running }), { kind: 'no result', outcome: 'done' })
      assert.deepEqual(client.events, ['working'])
      for (const name of [refused, running]) await node.has(name, 0, 0)
    }
  })

  it('never has a 64-bit integer in its result rounded', async () => {
    const [typescript, python, go, java] = clients
    const work = { name: 'large id', json: '[9007199254740993]' }
    for (const client of [go!, python!, java!]) assert.equal(await client.call('once', work), work.json)
    await assert.rejects(typescript!.call('once', work), { kind: 'no result', outcome: 'done' })
    await assert.rejects(
      node.other.once(work.name, () => 0, { ttl: '1h' }),
      { result: ['9007199254740993'] },
    )
    const result = [2 ** 64, 0.12345678901234568, '"9007199254740993']
    for (const client of clients)
      assert.deepEqual(await client.call('once', { name: 'large float', result }), result)
  })
})
