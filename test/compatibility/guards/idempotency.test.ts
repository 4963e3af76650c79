import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { before, beforeEach, describe, it } from 'node:test'
import {
  type IdempotencyOptions,
  idempotencyMiddleware,
  type MiddlewareRequest,
} from '../../../src/client/guards/index.js'
import type { Keeper } from '../../../src/client/index.js'
import { Served, until, waiting } from '../../unit/client/served.js'
import { PausePoint } from './pause-point.js'
import { IS_EXPRESS_4, post, WEB_SERVERS } from './web-servers.js'

const KEY = { 'idempotency-key': 'k' }

const summary = async (sent: Promise<Response>) => `${(await sent).status} ${await (await sent).text()}`

for (const [framework, serve] of Object.entries(WEB_SERVERS))
  describe(`Idempotency-Key with ${framework}`, { timeout: 120_000 }, () => {
    const served = new Served()
    let observer: Keeper
    let runs: number
    let prefix: string
    before(async () => {
      observer = await served.connect()
    })
    beforeEach(() => {
      runs = 0
      prefix = randomUUID()
    })
    const nameInUse = async () => (await observer.list(prefix).next()).value!.name

    /** A server with a session of its own. The body of a request says how to reply. */
    async function start(options: Partial<IdempotencyOptions<MiddlewareRequest>> = {}, pause?: PausePoint) {
      const keeper = await served.connect({ ttlMs: 60_000 })
      const scope = ({ headers }: MiddlewareRequest) => `${prefix}${headers.user ?? ''}`
      const server = await serve(
        idempotencyMiddleware(keeper, { scope, onError: () => undefined, ...options }),
        async ({ body }) => {
          const { status = 201, length = 0 } = (body ?? {}) as { status?: number; length?: number }
          const run = ++runs
          await pause?.wait()
          return [status, `€${run}`.padEnd(length)]
        },
      )
      return { ...server, keeper }
    }

    it('lets a concurrent request at another server wait, and replays status, headers and body', async () => {
      const pause = new PausePoint()
      using one = await start({}, pause)
      using two = await start()
      const first = post(one.url, KEY, { a: 1, b: 2 })
      await pause.reached
      const second = post(two.url, KEY, { b: 2, a: 1 })
      await waiting(observer, await nameInUse(), 1)
      pause.resume()
      assert.deepEqual([await summary(first), await summary(second)], ['201 €1', '201 €1'])
      const headersOf = ({ headers }: Response) =>
        ['location', 'set-cookie', 'idempotent-replayed'].map((name) => headers.get(name))
      assert.deepEqual(headersOf(await first), ['/payments/1', 'session=secret', null])
      assert.deepEqual(headersOf(await second), ['/payments/1', null, 'true'])
    })

    it('refuses the key for another body or URL, a malformed key, and a body that it cannot compare', async () => {
      using server = await start()
      await post(server.url, KEY, { amount: 1 })
      assert.match(await summary(post(server.url, KEY, { amount: 2 })), /^422 .*use a new key/)
      assert.match(await summary(post(`${server.url}/refunds`, KEY, { amount: 1 })), /^422/)
      assert.match(await summary(post(server.url, { 'idempotency-key': 'k'.repeat(256) })), /^400/)
      for (const key of ['undefined', 'order/null', '[object Object]'])
        assert.match(await summary(post(server.url, { 'idempotency-key': key })), /^400/)
      // The parsers of Express 4 make a body that they skip an empty object.
      const unparsed = framework === 'Express' && IS_EXPRESS_4 ? /^422/ : /^415/
      assert.match(await summary(post(server.url, { ...KEY, 'content-type': 'image/png' })), unparsed)
      assert.equal(runs, 1)
    })

    it('keeps scopes apart, and passes reads and requests without a key through', async () => {
      using server = await start()
      await post(server.url, { user: '/ann', 'idempotency-key': 'k' })
      await post(server.url, { user: '/bob', 'idempotency-key': 'k' })
      await post(server.url, { 'idempotency-key': 'bob/k' })
      for (const _ of [1, 2]) await Promise.all([post(server.url, {}), fetch(server.url, { headers: KEY })])
      assert.equal(runs, 7)
    })

    it('replays errors, a 503 too', async () => {
      using server = await start()
      for (const expected of ['503 €1', '503 €1', '500 €2', '500 €2']) {
        const status = expected.slice(0, 3)
        assert.equal(
          await summary(post(server.url, { 'idempotency-key': status }, { status: Number(status) })),
          expected,
        )
      }
    })

    it('replays 11 KiB, and does not run the handler again if the response was too large', async () => {
      using server = await start()
      const send = (length: number) =>
        summary(post(server.url, { 'idempotency-key': `${length}` }, { length }))
      assert.equal(await send(11 * 1024), await send(11 * 1024))
      assert.match(await send(100_000), /^201/)
      assert.match(await send(100_000), /^410 .*status 201/)
      assert.equal(runs, 2)
    })

    it('keeps the key and stores the response although the client has given up', async () => {
      const pause = new PausePoint()
      using server = await start({}, pause)
      using hurried = await start({ waitMs: 20 })
      const aborter = new AbortController()
      post(server.url, KEY, {}, aborter.signal).catch(() => undefined)
      await pause.reached
      aborter.abort()
      await until(() => server.responses[0]!.destroyed)
      assert.match(await summary(post(hurried.url, KEY)), /^409 .*still in progress/)
      pause.resume()
      assert.equal(await summary(post(server.url, KEY)), '201 €1')
    })

    it('does not run the handler again if it never replies to a client that has given up', async () => {
      const pause = new PausePoint()
      using silent = await start({ abandonMs: 1 }, pause)
      // Express hides that the handler is still running.
      const isAbandoned = framework === 'Express'
      using other = await start(isAbandoned ? {} : { waitMs: 100 })
      const aborter = new AbortController()
      post(silent.url, KEY, {}, aborter.signal).catch(() => undefined)
      await pause.reached
      aborter.abort()
      assert.match(await summary(post(other.url, KEY)), isAbandoned ? /^410 .*outcome is unknown/ : /^409/)
      assert.equal(runs, 1)
    })

    it('stores the response of a handler that outlasts the close, and runs no handler afterwards', async () => {
      const pause = new PausePoint()
      const errors: unknown[] = []
      using server = await start({ onError: (error) => errors.push(error) }, pause)
      const first = post(server.url, KEY)
      await pause.reached
      await server.keeper.close({ waitMs: 0 })
      pause.resume()
      assert.equal(await summary(first), '201 €1')
      assert.deepEqual(errors, [])
      assert.match(await summary(post(server.url, KEY)), /^500/)
      using other = await start({ waitMs: 30_000 })
      assert.match(await summary(post(other.url, KEY)), /^201 €1/)
      assert.equal(runs, 1)
    })
  })
