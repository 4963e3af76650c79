/** The contract of the HTTP middlewares, for each way in which a framework replies. */
import assert from 'node:assert/strict'
import { createHash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import http2 from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { after, before, describe, it } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import express from 'express'
import fastify from 'fastify'
import {
  allowRetry,
  fastifyHook,
  fencingMiddleware,
  idempotencyMiddleware,
  trackHandler,
} from '../../../src/client/guards/index.js'
import type { Keeper } from '../../../src/client/index.js'
import { type TestCluster, testCluster } from '../../../src/testing/index.js'
import { until } from '../../unit/client/served.js'
import { PausePoint } from './pause-point.js'
import { IS_EXPRESS_4 } from './web-servers.js'

const KEY = { 'idempotency-key': 'k1' }
const BYTES = Buffer.from([0, 0xff, 0xfe, 0xe2, 0x82, 10])
const halves = () => Readable.from([BYTES.subarray(0, 4), BYTES.subarray(4)])
const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-replies-'))
const FILE = join(directory, 'receipt')
writeFileSync(FILE, BYTES)
after(() => rmSync(directory, { recursive: true }))

const RAW_REPLIES = {
  end(response) {
    response.statusCode = 201
    response.setHeader('x-a', '1')
    response.end(BYTES)
  },
  'write with an encoding'(response) {
    response.writeHead(201, ['x-a', '1']).write(BYTES.toString('hex'), 'hex', () => response.end(() => {}))
  },
  'pairs of headers': (response) =>
    void response.writeHead(201, [['x-a', '1']]).end(BYTES.toString('latin1'), 'latin1'),
  pipe: (response) => void halves().pipe(response.writeHead(201, { 'x-a': '1' })),
  pipeline: (response) => pipeline(halves(), response.writeHead(201, { 'x-a': '1' })),
  trailers(response) {
    response.writeHead(201, { 'x-a': '1', trailer: 'x-sum' }).write(BYTES)
    response.addTrailers({ 'x-sum': '7' })
    response.end()
  },
}
// Node.js takes pairs only if no header has been set, and Express sets one.
const { 'pairs of headers': _, ...withoutPairs } = RAW_REPLIES
const EXPRESS_REPLIES = {
  ...withoutPairs,
  file: (response) =>
    new Promise((resolve, reject) =>
      response
        .status(201)
        .set('x-a', '1')
        .download(FILE, (error) => (error ? reject(error) : resolve())),
    ),
  send: (response) => void response.status(201).set('x-a', '1').send(BYTES),
}
const FASTIFY_REPLIES = {
  return: (reply) => reply.code(201).header('x-a', '1') && BYTES,
  send: (reply) => reply.code(201).header('x-a', '1').send(BYTES),
  stream: (reply) => reply.code(201).header('x-a', '1').send(halves()),
  'web response': () => new Response(BYTES, { status: 201, headers: { 'x-a': '1' } }),
  trailers: (reply) =>
    reply
      .code(201)
      .header('x-a', '1')
      .trailer('x-sum', async () => '7')
      .send(BYTES),
  hijack: (reply) => RAW_REPLIES.end(reply.hijack().raw),
}

/** `timeouts` gets a function for each request, which replies for its handler from outside, as a timeout middleware does. */
const node = (module) => ({
  isHttp2: module === http2,
  replies: RAW_REPLIES,
  status: (response, status) => void (response.headersSent || response.writeHead(status).end()),
  create: (middleware, handler, timeouts) =>
    module.createServer((request, response) => {
      timeouts.push((status) => response.writeHead(status).end())
      middleware(request, response, (error) => (error ? response.writeHead(500).end() : handler(response)))
    }),
})
const expressWith = (wrap) => ({
  replies: EXPRESS_REPLIES,
  status: (response, status) => void response.status(status).json({}),
  create: (middleware, handler, timeouts) =>
    http.createServer(
      express()
        .set('env', 'test')
        .use((_request, response, next) => {
          timeouts.push((status) => response.status(status).end())
          next()
        })
        .use(
          middleware,
          wrap((_request, response, next) => {
            const result = handler(response)
            // Express 4 leaves the rejection of a handler to the application.
            return IS_EXPRESS_4 && result instanceof Promise ? result.catch(next) : result
          }),
        )
        .use((_error, _request, response, _next) => response.headersSent || response.status(500).end()),
    ),
})
const fastifyWith = (options) => ({
  isHttp2: options.http2,
  replies: FASTIFY_REPLIES,
  status: (reply, status) => void (reply.sent || reply.code(status).send()),
  async create(middleware, handler, timeouts) {
    const app = fastify(options)
    app.addHook(
      'onRequest',
      async (_request, reply) => void timeouts.push((status) => reply.code(status).send()),
    )
    app.post('/', { preHandler: fastifyHook(middleware) }, (_request, reply) => handler(reply))
    await app.ready()
    return app.server
  },
})
const FRAMEWORKS = {
  'node:http': node(http),
  'node:http2': node(http2),
  'Express and trackHandler': expressWith(trackHandler),
  Express: { ...expressWith((handler) => handler), hidesEnd: true },
  Fastify: fastifyWith({}),
  'Fastify over HTTP/2': fastifyWith({ http2: true }),
}

async function serve(framework, middleware, handler) {
  const timeouts = []
  const server = await framework.create(middleware, handler, timeouts)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${server.address().port}`
  const session = framework.isHttp2 ? http2.connect(url) : undefined
  async function post(headers, signal?) {
    if (session === undefined) {
      const [response] = await once(http.request(url, { method: 'POST', headers, signal }).end(), 'response')
      const body = await buffer(response)
      return { status: response.statusCode, headers: response.headers, body, sum: response.trailers['x-sum'] }
    }
    const stream = session.request({ ':method': 'POST', ...headers }, { endStream: true, signal })
    let sum: string | undefined
    stream.on('trailers', (trailers) => {
      sum = trailers['x-sum']
    })
    const [head] = await once(stream, 'response')
    const body = await buffer(stream)
    return { status: head[':status'], headers: head, body, sum }
  }
  return {
    post,
    timeouts,
    statusOf: async (headers) => (await post(headers)).status,
    [Symbol.dispose]() {
      session?.destroy()
      server.close()
      server.closeAllConnections?.()
    },
  }
}

let cluster: TestCluster
let keeper: Keeper
before(async () => {
  cluster = await testCluster({ nodes: 1 })
  keeper = await cluster.connect()
})
after(() => cluster.close())

function idempotent(options = {}) {
  const scope = randomUUID()
  return idempotencyMiddleware(keeper, { scope: () => scope, ...options })
}

const fenced = (options = {}) =>
  fencingMiddleware({ store: { raise: async () => {} }, name: () => 'printer', waitMs: 30, ...options })
const token = (number) => ({ 'fencing-token': String(number) })

for (const [name, framework] of Object.entries(FRAMEWORKS))
  describe(`the middlewares with ${name}`, { timeout: 120_000 }, () => {
    /** The first handler stops at the pause, before or after its reply. */
    function paused(isAfterReply = false) {
      const pause = new PausePoint()
      const state = { pause, runs: 0, hasEnded: false }
      const handler = async (response) => {
        if (++state.runs > 1) return framework.status(response, 200)
        try {
          if (isAfterReply) framework.status(response, 202)
          await pause.wait()
          if (!isAfterReply) framework.status(response, 200)
        } finally {
          state.hasEnded = true
        }
      }
      return Object.assign(state, { handler })
    }

    async function assertLaterHolderWaits(server, slow): Promise<void> {
      assert.deepEqual([await server.statusOf(token(6)), slow.runs], [503, 1])
      slow.pause.resume()
      await until(() => slow.hasEnded)
      assert.equal(await server.statusOf(token(6)), 200)
    }

    /** Resolves with the response to a retry, once a handler that has replied after its client left has ended. */
    async function retryAfterLeaving(reply) {
      const leaving = new AbortController()
      let ends = 0
      using server = await serve(framework, idempotent({ waitMs: 10_000 }), async (response) => {
        leaving.abort()
        await once(response.raw ?? response, 'close')
        await setImmediate()
        const result = await reply(response)
        ends++
        return result
      })
      await assert.rejects(server.post(KEY, leaving.signal))
      const retry = await server.post(KEY)
      await until(() => ends === 1)
      return retry
    }

    it('replay an empty reply after the client has left', async () => {
      const reply = (response) => void (response.code?.(204) ?? response.writeHead(204).end())
      assert.equal((await retryAfterLeaving(reply)).status, 204)
    })

    for (const [way, reply] of Object.entries(framework.replies)) {
      it(`replay a reply after the client has left: ${way}`, async () => {
        const { status, headers, body } = await retryAfterLeaving(reply)
        assert.deepEqual([status, headers['x-a'], body], [201, '1', BYTES])
      })

      it(`replay a reply byte for byte, and admit the next holder after it: ${way}`, async () => {
        let runs = 0
        using server = await serve(framework, idempotent(), async (response) => ++runs && reply(response))
        const sum = way === 'trailers' ? '7' : undefined
        for (const replayed of [undefined, 'true']) {
          const { status, headers, body, sum: received } = await server.post(KEY)
          assert.deepEqual(
            [status, headers['x-a'], body, received, headers['idempotent-replayed'], runs],
            [201, '1', BYTES, sum, replayed, 1],
          )
        }
        using printer = await serve(framework, fenced({ waitMs: 20_000 }), async (response) =>
          reply(response),
        )
        assert.deepEqual([await printer.statusOf(token(5)), await printer.statusOf(token(6))], [201, 201])
      })
    }

    for (const status of [503, 500])
      it(`keep key and fence when a timeout replies ${status} for the handler`, async () => {
        for (const [middleware, headers] of [
          [idempotent(), KEY],
          [fenced(), token(5)],
        ]) {
          const slow = paused()
          using server = await serve(framework, middleware, slow.handler)
          const first = server.statusOf(headers)
          await slow.pause.reached
          server.timeouts[0](status)
          assert.equal(await first, status)
          if (headers === KEY) {
            assert.equal(await server.statusOf(KEY), status)
            slow.pause.resume()
            assert.deepEqual([await server.statusOf(KEY), slow.runs], [status, 1])
          } else await assertLaterHolderWaits(server, slow)
        }
      })

    it('run no handler for a request that a timeout has answered while it waited', async () => {
      const slow = paused()
      using server = await serve(framework, fenced({ waitMs: 20_000 }), slow.handler)
      const first = server.statusOf(token(5))
      await slow.pause.reached
      const second = server.statusOf(token(6))
      await until(() => server.timeouts.length === 2)
      await setImmediate()
      server.timeouts[1](503)
      slow.pause.resume()
      assert.deepEqual(
        [await first, await second, await server.statusOf(token(7)), slow.runs],
        [200, 503, 200, 2],
      )
    })

    it('admit the next holder after a handler that fails', async () => {
      using server = await serve(framework, fenced(), async (response) => framework.status(response, 500))
      assert.deepEqual([await server.statusOf(token(5)), await server.statusOf(token(6))], [500, 500])
    })

    it('keep every status, unless the handler allows a retry', async () => {
      const statuses = [429, 503]
      let runs = 0
      using server = await serve(framework, idempotent(), async (response) => {
        if (++runs === 1) allowRetry(response)
        framework.status(response, statuses.pop() ?? 201)
      })
      const replies = [await server.statusOf(KEY), await server.statusOf(KEY), await server.statusOf(KEY)]
      assert.deepEqual([replies, runs], [[503, 429, 429], 2])
    })

    it('take a key with or without quotes, and refuse one that is repeated, malformed or missing', async () => {
      let runs = 0
      using server = await serve(framework, idempotent({ required: true }), async (response) =>
        framework.status(response, 200 + ++runs),
      )
      const statuses = []
      for (const key of [
        'k1',
        '"k1"',
        '"a\\"b"',
        'a"b',
        ['k1', 'k1'],
        ['k1', 'k2'],
        'k1, k1',
        '"k1',
        '""',
        undefined,
      ])
        statuses.push(await server.statusOf(key === undefined ? {} : { 'idempotency-key': key }))
      assert.deepEqual(statuses, [201, 201, 202, 202, 400, 400, 400, 400, 400, 400])
    })

    if (framework.hidesEnd) return

    it('keep the fence for a handler that continues after its own reply', async () => {
      const slow = paused(true)
      using server = await serve(framework, fenced(), slow.handler)
      assert.equal(await server.statusOf(token(5)), 202)
      await assertLaterHolderWaits(server, slow)
    })

    it('keep the fence beyond abandonMs for a handler that is known to be running', async () => {
      const slow = paused()
      using server = await serve(framework, fenced({ abandonMs: 1 }), slow.handler)
      const aborter = new AbortController()
      const first = server.post(token(5), aborter.signal).catch(() => undefined)
      await slow.pause.reached
      aborter.abort()
      await first
      await assertLaterHolderWaits(server, slow)
    })
  })

describe("Fastify's handlerTimeout", { timeout: 60_000 }, () => {
  it('frees neither the key nor the fence', async () => {
    const pause = new PausePoint()
    let runs = 0
    const both = (request, response, next) =>
      fence(request, response, (error) => (error ? next(error) : key(request, response, next)))
    const [fence, key] = [fenced(), idempotent()]
    using server = await serve(fastifyWith({ handlerTimeout: 1_500 }), both, async () => {
      if (++runs === 1) await pause.wait()
      return 'paid'
    })
    for (const headers of [{ ...KEY, ...token(5) }, { ...KEY, ...token(5) }, token(6)])
      assert.deepEqual([await server.statusOf(headers), runs], [503, 1])
    pause.resume()
    assert.equal(await server.statusOf(token(6)), 200)
  })
})

describe('a response that release 0.1.0 has stored for a key in quotes', () => {
  it('is replayed', async () => {
    const sha256 = (text) => createHash('sha256').update(text).digest('hex')
    const stored = { status: 201, content: { headers: {}, body: BYTES.toString('base64') } }
    await keeper.once(`old/${sha256('"k1"')}`, () => stored, {
      ttl: '1h',
      fingerprint: sha256('POST /\nnull'),
    })
    using server = await serve(node(http), idempotent({ scope: () => 'old' }), () =>
      assert.fail('done before'),
    )
    assert.deepEqual((await server.post({ 'idempotency-key': '"k1"' })).body, BYTES)
  })
})
