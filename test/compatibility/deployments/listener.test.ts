import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Agent, get } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, it } from 'node:test'
import { fullTest } from '../../support/full-run.js'
import { script } from '../../unit/client/script.js'
import { Served } from '../../unit/client/served.js'

const RECIPE = `
  const stopServer = (await import('./examples/shop/stoppable.ts')).stoppable(server)
  releaseOnShutdown(keeper)
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => stopServer().then(() => keeper.close()))`
const LARGE = 8 * 2 ** 20
/** The buffers of a socket hold less, so this response has ended but is not sent until its client reads. */
const UNREAD = 32 * 2 ** 20

/** No timeout of these servers closes a connection within the test. */
const SERVERS = {
  Express: `const app = (await import('express')).default()
    app.get('/:kind', (request, response) => handle(request.params.kind, response))
    const server = app.listen(0, '127.0.0.1')
    server.keepAliveTimeout = 600_000
    await once(server, 'listening')`,
  Fastify: `const app = (await import('fastify')).default({ keepAliveTimeout: 600_000 })
    app.get('/:kind', (request, reply) => request.params.kind === 'plain' ? work('plain') : handle(request.params.kind, reply.hijack().raw))
    await app.listen({ host: '127.0.0.1', port: 0 })
    const { server } = app`,
}

describe('stoppable.ts of the examples', () => {
  const served = new Served()

  for (const [framework, serve] of Object.entries(SERVERS))
    for (const signal of ['SIGTERM', 'SIGINT'] as const)
      ((framework === 'Express') === (signal === 'SIGTERM') ? it : fullTest)(
        `answers in full and ends ${framework} at ${signal}, although its clients keep their connections`,
        async (context) => {
          await using program = script(
            served.address,
            `import { once } from 'node:events'
            import { setTimeout as sleep } from 'node:timers/promises'
            import { releaseOnShutdown } from 'lockkeeper'
            const keeper = await (await import('lockkeeper')).connect(addresses, { connectTimeoutMs: 60_000, ttlMs: 60_000 })
            const work = (kind) => keeper.withLock(kind, async () => {
              console.log('began', kind)
              await once(process, '${signal}')
              await sleep(200)
              return 'x'.repeat(${LARGE})
            })
            async function handle(kind, response) {
              if (kind === 'unread') return void response.end('x'.repeat(${UNREAD}))
              if (kind === 'streamed') response.flushHeaders()
              response.end(await work(kind))
            }
            ${serve}
            ${RECIPE}
            console.log('port', server.address().port)`,
          )
          const port = Number((await program.line(/^port/)).text.split(' ')[1])
          const agent = new Agent({ keepAlive: true })
          const unused = connect(port, '127.0.0.1').on('error', () => undefined)
          context.after(() => [agent.destroy(), unused.destroy()])
          const ask = (kind: string) =>
            once(get({ host: '127.0.0.1', port, path: `/${kind}`, agent }), 'response')
          const [unread] = await ask('unread')
          const replies = ['plain', 'streamed'].map(async (kind) => {
            const [response] = await ask(kind)
            return [(await text(response)).length, response.headers.connection]
          })
          await Promise.all([program.line(/^began plain/), program.line(/^began streamed/)])
          program.signal(signal)
          assert.deepEqual(await Promise.all(replies), [
            [LARGE, 'close'],
            [LARGE, 'keep-alive'],
          ])
          assert.equal((await text(unread)).length, UNREAD)
          const { code, stderr } = await program.ended()
          assert.deepEqual([code, stderr], [0, ''])
        },
      )
})
