import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { beforeEach, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { withReaders } from '../../../src/cli/reader.js'
import {
  type IdempotencyOptions,
  idempotencyMiddleware,
  type MiddlewareRequest,
} from '../../../src/client/guards/index.js'
import { connect } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { Served, until } from '../../unit/client/served.js'
import { PausePoint } from './pause-point.js'
import { post, WEB_SERVERS } from './web-servers.js'

const KEY = { 'idempotency-key': 'k' }

/** It sends itself a request, and never finishes the handler. */
const APPLICATION = `
  import { createServer } from 'node:http'
  import { connect } from '${new URL('../../../src/client/index.js', import.meta.url)}'
  import { idempotencyMiddleware } from '${new URL('../../../src/client/guards/index.js', import.meta.url)}'

  const keeper = await connect(process.argv[1], { ttlMs: 3_000 })
  const idempotent = idempotencyMiddleware(keeper, { scope: () => 'pay', describe: ({ url }) => 'order\\n' + url })
  const server = createServer((request, response) => idempotent(request, response, () => console.log('charging')))
  server.listen(0, '127.0.0.1', () =>
    fetch('http://127.0.0.1:' + server.address().port + '/17', { method: 'POST', headers: { 'idempotency-key': 'k' } }))`

describe('the description of a request', { timeout: 120_000 }, () => {
  const served = new Served()
  let scope: string
  let runs: number
  let errors: unknown[]
  beforeEach(() => {
    ;[scope, runs, errors] = [randomUUID(), 0, []]
  })

  async function start(options: Partial<IdempotencyOptions<MiddlewareRequest>>, pause?: PausePoint) {
    const keeper = await served.connect({ ttlMs: 60_000 })
    const usual = {
      scope: () => scope,
      describe: () => 'order 17',
      onError: (error: unknown) => errors.push(error),
    }
    const server = await WEB_SERVERS.Express!(
      idempotencyMiddleware(keeper, { ...usual, ...options }),
      async () => {
        runs++
        await pause?.wait()
        return [201, 'paid']
      },
    )
    return { ...server, keeper }
  }

  const listed = () =>
    withReaders([served.address], async ({ reader }) => {
      const names = []
      for await (const state of reader.list(scope, 0)) names.push(state)
      return names
    })
  const unknown = async () => (await listed()).filter(({ unknownKey }) => unknownKey !== undefined)
  const descriptions = async () => (await unknown()).map(({ description }) => description)

  async function settle(): Promise<void> {
    const key = (await unknown())[0]!.unknownKey!
    assert.equal((await runCli(['settle', key, '--not-done', '--connect', served.address])).code, 0)
  }

  /** Leaves the key unknown, because the client disconnects and the handler never replies. */
  async function abandon(options: Partial<IdempotencyOptions<MiddlewareRequest>> = {}): Promise<void> {
    const [pause, aborter] = [new PausePoint(), new AbortController()]
    using server = await start({ abandonMs: 1, ...options }, pause)
    post(server.url, KEY, {}, aborter.signal).catch(() => undefined)
    await pause.reached
    aborter.abort()
    await until(() => errors.length > 0)
    assert.match(String(errors.pop()), /outcome is unknown/)
    await until(async () => (await listed()).every(({ holderCount }) => holderCount === 0))
  }

  it('survives SIGKILL and a failover, and is listed until the key is settled', async () => {
    const cluster = await LocalCluster.start()
    await using _ = { [Symbol.asyncDispose]: () => cluster.stop() }
    const addresses = String(cluster.addresses)
    const cli = async (...args: string[]) => (await runCli([...args, '--connect', addresses])).stdout
    await using application = new Program(process.execPath, [
      '--input-type=module',
      '-e',
      APPLICATION,
      addresses,
    ])
    await application.line(/charging/)
    application.signal('SIGKILL')
    await (await cluster.leader()).kill()
    const json = await eventually(
      'the key is unknown',
      60_000,
      async () => (await cli('locks', '--unknown', '--json')) || undefined,
    )
    const { unknownKey, description } = JSON.parse(json)
    assert.equal(description, 'order\n/17')
    assert.match(await cli('locks', '--unknown'), /DESCRIPTION\npay\/\w{64} .* order\\u\{a\}\/17\n$/)
    assert.match(await cli('why', unknownKey), /\(order.*17\) is unknown/s)
    assert.match(await cli('settle', unknownKey, '--done'), /^Settled/)
    assert.doesNotMatch(await cli('locks', '--json'), /description|unknownKey/)
    await using keeper = await connect(addresses)
    await keeper.lock('page#about-us')
    assert.match(await cli('locks'), /page#about-us/)
  })

  it('needs only the role for the scope, and no name of its own', async () => {
    const cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
    await using _ = { [Symbol.asyncDispose]: () => cluster.stop() }
    const { addresses, tls } = cluster
    const cli = async (...args: string[]) =>
      (await runCli(['--connect', addresses, '--tls', tls, ...args])).stdout
    await cli('role', 'set', 'shop', '--allow', `acquire,read:${scope}/`, '--limit', 'names=1')
    await cli('user', 'set', 'shop', '--role', 'shop')
    const token = (await cli('token', 'create', 'shop')).trim()
    await cli('auth', 'enable')
    await using keeper = await connect(addresses, { tls, token })
    const idempotent = idempotencyMiddleware(keeper, { scope: () => scope, describe: () => 'order 17' })
    using server = await WEB_SERVERS.Express!(idempotent, async () => [201, 'paid'])
    assert.equal((await post(server.url, KEY)).status, 201)
  })

  it('is gone after a response', async () => {
    using server = await start({})
    await post(server.url, KEY)
    await until(async () => (await listed())[0]?.storedResult !== undefined)
    assert.equal((await listed())[0].description, undefined)
  })

  it('is shown for an abandoned handler, which runs again each time that it is settled as not done', async () => {
    for (const text of ['first', 'second']) {
      await abandon({ describe: () => text })
      assert.deepEqual(await descriptions(), [text])
      await settle()
      assert.deepEqual(await listed(), [])
    }
    using server = await start({})
    assert.deepEqual([(await post(server.url, KEY)).status, runs, await unknown()], [201, 3, []])
  })

  it('is shown if a request that outlasts a shutdown loses its key, and its response is too late', async () => {
    const pause = new PausePoint()
    using server = await start({}, pause)
    const sent = post(server.url, KEY)
    await pause.reached
    await server.keeper.close({ finishMs: 10, waitMs: 10 })
    await (await served.connect()).forceRelease((await listed())[0].name)
    assert.deepEqual(await descriptions(), ['order 17'])
    await settle()
    pause.resume()
    await sent
    await until(() => errors.some((error) => /before the result was stored/.test(error)))
  })

  it('stays text, and is cut to fit', async () => {
    const texts = ['100%25 a/../b#about-9-c#running', '\0\u001b[2J\t\u0085\u2028 注文 🛒 \ufffd']
    const cases = [
      ...texts.map((text) => [36, text, text.replace('\ufffd', '?')] as const),
      [36, 'half \ud83d', 'half ?'],
      [36, '🛒'.repeat(100_000), /^(🛒){90,}…$/u],
      [439, 'a long key', 'a long key'],
    ] as const
    for (const [scopeBytes, text, expected] of cases) {
      scope = randomUUID().padEnd(scopeBytes, 's')
      await abandon({ describe: () => text })
      const found = await descriptions()
      if (expected instanceof RegExp) assert.match(String(found), expected)
      else assert.deepEqual(found, [expected])
    }
  })

  it('is not stored by default', async () => {
    await abandon({ describe: undefined as never })
    assert.deepEqual([await descriptions(), (await listed()).length], [[undefined], 1])
  })

  it('is reported if it fails, and the handler still runs once', async () => {
    for (const failing of [() => assert.fail('no order'), () => 17 as never]) {
      scope = randomUUID()
      using server = await start({ describe: failing })
      for (const _ of [1, 2]) assert.equal((await post(server.url, KEY)).status, 201)
    }
    assert.equal(runs, 2)
    assert.match(errors.join(), /no order.*return a string/)
    await assert.rejects(start({ describe: 'order' as never }), { code: 'INVALID' })
  })
})
