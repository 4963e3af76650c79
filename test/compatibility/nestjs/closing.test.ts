// runner: full-build

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { Test } from '@nestjs/testing'
import { NotDoneError, outcomeOf } from '../../../src/client/index.js'
import { KEEPER, Lock, LockkeeperModule } from '../../../src/client/nestjs/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { Program } from '../../support/harness/program.js'
import { OneNode } from '../../unit/service/one-node.js'

const STRICT = { ttl: '1h', strict: true } as const
const REFUSED = { code: 'CLOSED', outcome: 'notDone' }
const refuse = () => assert.fail('the work has begun')

class Jobs {
  @Lock('batch')
  async run(work: () => Promise<unknown>): Promise<unknown> {
    return await work()
  }
}

/** Work that runs until the test ends it. */
function pending() {
  const work = () => new Promise((end, fail) => Object.assign(work, { end, fail }))
  return work
}

async function start() {
  const t = await testCluster({ nodes: 1 })
  const keeper = await t.connect()
  const imports = [LockkeeperModule.forRoot({ addresses: '', finishMs: 60_000, waitMs: 60_000 })]
  const module = Test.createTestingModule({ imports, providers: [Jobs] })
  const app = await (await module.overrideProvider(KEEPER).useValue(keeper).compile()).init()
  const running = pending()
  return Object.assign(t, {
    keeper,
    app,
    other: await t.connect(),
    /** Begins the close. Other work keeps it in its first phase until `finish()`. */
    async beginClose(signal?: string) {
      void keeper.withLock('running', running)
      await t.advance('100ms')
      const closed = app.close(signal)
      await t.advance('100ms')
      return () => {
        running.end()
        return t.advanceUntil(closed)
      }
    },
  })
}

describe('a module that closes its keeper', () => {
  const CLAIMS = {
    lock: (keeper) => keeper.lock('new'),
    tryLock: (keeper) => keeper.tryLock('new'),
    tryLockAny: (keeper) => keeper.tryLockAny(['new']),
    withLock: (keeper) => keeper.withLock('new', { retries: 3 }, refuse),
    permits: (keeper) => keeper.semaphore('new', { capacity: 1 }).acquire(),
    join: (keeper) => keeper.group('new').join(''),
    once: (keeper) => keeper.once('new', refuse, { ttl: '1h', strict: false }),
    'strict once': (keeper) => keeper.once('new', refuse, STRICT),
  }
  for (const signal of [undefined, 'SIGTERM'])
    it(`refuses every later claim as not done, ${signal ? 'after' : 'without'} a signal`, async () => {
      await using t = await start()
      await t.keeper.election('leader').campaign('')
      const finish = await t.beginClose(signal)
      for (const [kind, claim] of Object.entries(CLAIMS)) await assert.rejects(claim(t.keeper), REFUSED, kind)
      await finish()
    })

  for (const [where, run] of Object.entries({
    'outside of a lock': (_, batch) => batch(),
    'inside @Lock': (t, batch) => t.app.get(Jobs).run(batch),
    'inside "await using"': async (t, batch) => {
      await using _lock = await t.keeper.lock('batch')
      await batch()
    },
  }))
    it(`leaves at most the running key of a batch ${where} unknown`, async () => {
      await using t = await start()
      const first = pending()
      const outcomes = []
      const ended = run(t, async () => {
        for (let n = 0; n < 5; n++) {
          const pay = n === 0 ? first : () => Promise.reject(new Error('the pool is closed'))
          outcomes.push(await t.keeper.once(`invoices/${n}`, pay, STRICT).catch(outcomeOf))
        }
      })
      const finish = await t.beginClose('SIGTERM')
      first.fail(new Error('the pool is closed'))
      await t.advanceUntil(ended)
      await finish()
      assert.deepEqual(outcomes, ['unknown', 'notDone', 'notDone', 'notDone', 'notDone'])
      for (let n = 1; n < 5; n++) assert.equal(await t.other.once(`invoices/${n}`, () => n, STRICT), n)
    })

  it('refuses further strict work from the signal on, before any hook of the module has run', async () => {
    await using t = await start()
    const shutdownHook = (): void => undefined
    process.on('SIGTERM', shutdownHook)
    using _ = { [Symbol.dispose]: () => void process.off('SIGTERM', shutdownHook) }
    await t.advance('1ms')
    const pay = (key: string) =>
      t.keeper.once(key, () => Promise.reject(new Error('no pool')), STRICT).catch(outcomeOf)
    assert.deepEqual([await pay('a'), await pay('b')], ['unknown', 'unknown'])
    process.emit('SIGTERM', 'SIGTERM')
    assert.deepEqual([await pay('c'), await pay('d')], ['unknown', 'notDone'])
    await t.advanceUntil(t.app.close('SIGTERM'))
  })

  it('lets a batch inside @Lock go on while it succeeds, and other work after it has failed', async () => {
    await using t = await start()
    await assert.rejects(t.keeper.once('earlier', refuse, STRICT))
    const first = pending()
    const ended = t.app.get(Jobs).run(async () => {
      await first()
      const paid = await t.keeper.once('a', () => 'paid', STRICT)
      await assert.rejects(t.keeper.once('b', () => Promise.reject(new NotDoneError('declined')), STRICT))
      await assert.rejects(t.keeper.once('c', refuse, { ttl: '1h', strict: true }), REFUSED)
      const mailed = await t.keeper.once('d', () => 'mailed', { ttl: '1h', strict: false })
      return [paid, mailed, await t.keeper.withLock('e', () => 'locked')]
    })
    const finish = await t.beginClose()
    first.end()
    assert.deepEqual(await t.advanceUntil(ended), ['paid', 'mailed', 'locked'])
    await finish()
  })

  it('refuses strict work that waits inside running work when other strict work fails', async () => {
    await using t = await start()
    const [failing, elsewhere] = [pending(), pending()]
    t.other.once('taken', elsewhere, { ttl: '1h' }).catch(String)
    t.keeper.once('first', failing, STRICT).catch(String)
    const waiting = t.app.get(Jobs).run(() => t.keeper.once('taken', refuse, STRICT).catch(outcomeOf))
    const finish = await t.beginClose()
    failing.fail(new Error('the pool is closed'))
    assert.equal(await t.advanceUntil(waiting), 'notDone')
    await finish()
  })

  it('refuses the claims of a context that has ended', async () => {
    await using t = await start()
    const [work, later] = [pending(), pending()]
    await t.other.lock('taken')
    const refusals = []
    void t.keeper.withLock('job', () => {
      refusals.push(assert.rejects(t.keeper.withLock('taken', refuse), REFUSED))
      refusals.push(
        assert.rejects(
          later().then(() => t.keeper.lock('free')),
          REFUSED,
        ),
      )
      return work()
    })
    const finish = await t.beginClose('SIGTERM')
    work.end()
    await t.advance('100ms')
    later.end()
    await t.advanceUntil(Promise.all(refusals))
    await finish()
  })

  it('lets finished work store its result, also after strict work has failed', async () => {
    await using t = await start()
    const [paying, failing] = [pending(), pending()]
    const paid = t.keeper.once('key', paying, STRICT).catch(outcomeOf)
    t.keeper.once('other', failing, STRICT).catch(String)
    const finish = await t.beginClose()
    await t.other.forceRelease('key')
    failing.fail(new Error('the pool is closed'))
    await t.advance('100ms')
    paying.end('paid')
    assert.equal(await t.advanceUntil(paid), 'done')
    await finish()
    assert.equal(await t.other.once('key', refuse, STRICT), 'paid')
  })

  for (const [kind, signal, isBlock] of [
    ['an "await using" block', undefined, true],
    ['a handle after a signal', 'SIGTERM', false],
    ['a handle without a signal', undefined, false],
  ] as const)
    it(`grants a plain lock during ${kind}`, async () => {
      await using t = await start()
      const first = await t.keeper.lock('first')
      const release = isBlock ? first[Symbol.asyncDispose] : () => first.release()
      const finish = await t.beginClose(signal)
      const second = await t.keeper.withLock('second', () => 'granted').catch(({ code }) => code)
      assert.equal(second, 'granted')
      await assert.rejects(t.keeper.once('key', refuse, STRICT), REFUSED)
      await release()
      await assert.rejects(t.keeper.lock('third'), REFUSED)
      await finish()
    })
})

it('ends app.close() under the fake timers of Jest', async (context) => {
  const node = await OneNode.start()
  context.after(() => node.stop())
  const root = mkdtempSync('dist/jest-')
  context.after(() => rmSync(root, { recursive: true }))
  const source = `
    const { Test } = require('@nestjs/testing')
    const { KEEPER, LockkeeperModule } = require('../packages/client/cjs/nestjs.js')
    const USES = [(keeper) => keeper.withLock('job', () => {}), (keeper) => keeper.election('leader' + keeper.session.id).campaign('')]
    for (const doNotFake of [[], ['nextTick', 'setImmediate']])
      for (const use of USES)
        test(use + doNotFake, async () => {
          const imports = [LockkeeperModule.forRoot({ addresses: '${node.address}', connectTimeoutMs: 60_000, ttlMs: 60_000 })]
          const app = await (await Test.createTestingModule({ imports }).compile()).init()
          await use(app.get(KEEPER))
          jest.useFakeTimers({ doNotFake })
          await app.close()
          jest.useRealTimers()
        }, 20_000)`
  writeFileSync(join(root, 'app.test.cjs'), source)
  const config = JSON.stringify({ rootDir: root, transform: {}, testRegex: 'test.cjs$' })
  await using jest = new Program(process.execPath, [
    '--experimental-vm-modules',
    'node_modules/.bin/jest',
    '--runInBand',
    '--no-cache',
    '--forceExit',
    '--config',
    config,
  ])
  const { code, stderr } = await jest.ended(120_000)
  assert.equal(code, 0, stderr)
  assert.match(stderr, /4 passed/)
})
