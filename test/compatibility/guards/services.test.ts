import assert from 'node:assert/strict'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { promisify } from 'node:util'
import * as grpc from '@grpc/grpc-js'
import {
  claimOf,
  type FencingOptions,
  fencingInterceptor,
  fencingMiddleware,
} from '../../../src/client/guards/index.js'
import { Served, until } from '../../unit/client/served.js'
import { BANK, type Balance, callBank } from './accounts.js'
import { DatabaseServer } from './database-server.js'
import { assertRefusesFrozenHolder, claim } from './frozen-holder.js'
import { PausePoint } from './pause-point.js'
import { SQL_LIBRARIES, type SqlLibrary } from './sql-libraries.js'
import { post, WEB_SERVERS } from './web-servers.js'

type BankHandler = (message: Balance, subject: object) => Promise<number>

interface BankService extends Disposable {
  readonly url: string
  /** Resolves with the balance, or with why the request was refused. */
  send(token: string, message?: Balance, signal?: AbortSignal): Promise<number | string | undefined>
  hasLostFirstClient(): boolean
}

const REFUSALS: Record<number, string> = {
  ...{ 400: 'invalid', 409: 'stale', 500: 'unavailable', 503: 'unavailable' },
  [grpc.status.INVALID_ARGUMENT]: 'invalid',
  [grpc.status.FAILED_PRECONDITION]: 'stale',
  [grpc.status.UNAVAILABLE]: 'unavailable',
}
const headersOf = (token: string) => (token === '' ? {} : { 'fencing-token': token })

async function httpBank(
  framework: string,
  options: FencingOptions<unknown>,
  handler: BankHandler,
): Promise<BankService> {
  const server = await WEB_SERVERS[framework]!(fencingMiddleware(options), async (request) => [
    200,
    String(await handler(request.body as Balance, request)),
  ])
  return {
    ...server,
    send: (token, message, signal) =>
      post(server.url, headersOf(token), message, signal).then(
        async (response) => REFUSALS[response.status] ?? Number(await response.text()),
        () => undefined,
      ),
    hasLostFirstClient: () => server.responses[0]!.destroyed,
  }
}

async function grpcBank(options: FencingOptions<unknown>, handler: BankHandler): Promise<BankService> {
  const server = new grpc.Server({
    interceptors: [fencingInterceptor(grpc, { ...options, onError: () => undefined })],
  })
  const calls: { cancelled: boolean }[] = []
  server.addService(BANK, {
    async access(call: grpc.ServerUnaryCall<Balance, Balance>, reply: grpc.sendUnaryData<Balance>) {
      calls.push(call)
      reply(null, { balance: await handler(call.request, call.request) })
    },
    stream(call: grpc.ServerDuplexStream<Balance, Balance>) {
      call.on('data', async (message) => call.write({ balance: await handler(message, message) }))
    },
  })
  const url = `127.0.0.1:${await promisify(server.bindAsync).call(server, '127.0.0.1:0', grpc.ServerCredentials.createInsecure())}`
  const client = new grpc.Client(url, grpc.credentials.createInsecure())
  return {
    url,
    send: (token, message = {}, signal = undefined) =>
      callBank(client, headersOf(token), message, signal).then(
        ({ balance }) => balance,
        ({ code }) => REFUSALS[code],
      ),
    hasLostFirstClient: () => calls[0]!.cancelled,
    [Symbol.dispose]() {
      client.close()
      server.forceShutdown()
    },
  }
}

for (const framework of [...Object.keys(WEB_SERVERS), 'gRPC'])
  describe(`a service that checks tokens, with ${framework}`, { timeout: 120_000 }, () => {
    const served = new Served()
    let file: DatabaseServer
    let database: SqlLibrary
    beforeEach(async () => {
      file = await DatabaseServer.sqlite()
      database = await SQL_LIBRARIES.libsql(file.url)
      await database.guard().install()
    })
    afterEach(async () => {
      await database[Symbol.asyncDispose]()
      await file[Symbol.asyncDispose]()
    })

    function start(
      more: Partial<FencingOptions<unknown>> = {},
      beforeWrite?: (subject: object) => unknown,
    ): Promise<BankService> {
      let balance = 100
      const handler: BankHandler = async (message, subject) => {
        if (message.balance === undefined) return balance
        await beforeWrite?.(subject)
        balance = message.balance
        return balance
      }
      const options = { store: database.guard(), name: () => 'account', ...more }
      return framework === 'gRPC' ? grpcBank(options, handler) : httpBank(framework, options, handler)
    }

    async function disconnectDuringWrite(bank: BankService, pause: PausePoint): Promise<void> {
      const aborter = new AbortController()
      void bank.send('5', { balance: 1 }, aborter.signal)
      await pause.reached
      aborter.abort()
      await until(bank.hasLostFirstClient)
    }

    it('refuses the late write of a holder that was frozen past its TTL', async () => {
      using bank = await start()
      await assertRefusesFrozenHolder(served, framework === 'gRPC' ? 'grpc' : 'http', bank.url)
    })

    it('remembers the greatest token after a restart', async () => {
      {
        using bank = await start()
        assert.equal(await bank.send('6'), 100)
      }
      await using reopened = await SQL_LIBRARIES.libsql(file.url)
      using bank = await start({ store: reopened.guard() })
      assert.deepEqual([await bank.send('5'), await bank.send('6')], ['stale', 100])
    })

    it('refuses a missing or malformed token, unless the request needs no lock', async () => {
      using bank = await start()
      for (const token of ['', '0', '-1', '1.5', '1e3', '0x10', '5, 6', '9007199254740992'])
        assert.equal(await bank.send(token), 'invalid', token)
      using open = await start({ name: () => undefined })
      assert.equal(await open.send(''), 100)
    })

    it('does not run the handler if the store fails', async () => {
      using bank = await start()
      await database.run('drop table lockkeeper_fences')
      assert.equal(await bank.send('5'), 'unavailable')
    })

    it('gives the handler the claim', async () => {
      const seen: unknown[] = []
      using bank = await start({}, (subject) => seen.push(claimOf(subject)))
      await bank.send('5', { balance: 1 })
      assert.deepEqual(seen, [claim(5)])
    })

    it('lets only a later holder wait for a handler in progress, even if its client is gone', async () => {
      const pause = new PausePoint()
      using bank = await start({ waitMs: 20 }, pause.wait)
      await disconnectDuringWrite(bank, pause)
      assert.deepEqual([await bank.send('5'), await bank.send('6')], [100, 'unavailable'])
      pause.resume()
      assert.equal(await bank.send('6'), 1)
    })

    // With the others, the end of a handler can be seen: see handler-end.test.ts.
    if (framework === 'Express' || framework === 'gRPC')
      it('stops waiting for a handler that never replies to a client that is gone', async () => {
        const pause = new PausePoint()
        using bank = await start({ abandonMs: 100 }, pause.wait)
        await disconnectDuringWrite(bank, pause)
        assert.equal(await bank.send('6'), 100)
      })

    if (framework !== 'gRPC') return
    it('checks each message of a stream, which blocks nobody', async (t) => {
      using bank = await start()
      const client = new grpc.Client(bank.url, grpc.credentials.createInsecure())
      t.after(() => client.close())
      const { path, requestSerialize, responseDeserialize } = BANK.stream
      const stream = client.makeBidiStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        grpc.Metadata.fromHttp2Headers(headersOf('5')),
      )
      stream.write({ balance: 1 })
      await once(stream, 'data')
      assert.equal(await bank.send('6'), 1)
      stream.write({ balance: 2 })
      await assert.rejects(once(stream, 'data'), { code: grpc.status.FAILED_PRECONDITION })
      assert.equal(await bank.send('6'), 1)
    })
  })
