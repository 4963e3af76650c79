import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Controller, Get, Injectable, type Provider, Scope } from '@nestjs/common'
import { ExpressAdapter } from '@nestjs/platform-express'
import { Test } from '@nestjs/testing'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { assertHeld, type CurrentLock, LockLostError, type ScheduledRun } from '../../../src/client/index.js'
import {
  Elected,
  KEEPER,
  Lock,
  LockkeeperModule,
  Scheduled,
  withKeeper,
} from '../../../src/client/nestjs/index.js'
import { type TestCluster, testCluster } from '../../../src/testing/index.js'
import { OneNode } from '../../unit/service/one-node.js'

/** One instance of an application, and the errors that it has logged. */
async function start(t: TestCluster, ...providers: Provider[]) {
  const errors: unknown[] = []
  const ignore = () => undefined
  const app = await Test.createTestingModule({
    imports: [LockkeeperModule.forRoot({ addresses: '' })],
    providers,
  })
    .overrideProvider(KEEPER)
    .useValue(await t.connect())
    .setLogger({ log: ignore, warn: (warning) => errors.push(warning), error: (error) => errors.push(error) })
    .compile()
  return Object.assign(await app.init(), { errors })
}

describe('@Lock', () => {
  @Injectable({ scope: Scope.REQUEST })
  class Orders {
    @Lock((id: number) => `orders/${id}`, { waitMs: 0 })
    async update(_id: number, work: () => unknown = () => assertHeld().name): Promise<unknown> {
      return await work()
    }
  }

  it('keeps other instances out of the same name until the method has ended', async () => {
    await using t = await testCluster()
    const first = await (await start(t, Orders)).resolve(Orders)
    const second = await (await start(t, Orders)).resolve(Orders)
    await first.update(1, async () => {
      await assert.rejects(second.update(1), { code: 'TIMEOUT' })
      assert.equal(await second.update(2), 'orders/2')
    })
    await assert.rejects(
      first.update(1, () => assert.fail('declined')),
      /declined/,
    )
    assert.equal(await second.update(1), 'orders/1')
  })

  it('starts without a cluster if the module is lazy, and runs no locked method', async () => {
    const [addresses] = await freeAddresses(1)
    const imports = [LockkeeperModule.forRoot({ addresses, lazy: true, connectTimeoutMs: 200 })]
    const app = await (await Test.createTestingModule({ imports, providers: [Orders] }).compile()).init()
    await assert.rejects((await app.resolve(Orders)).update(1, assert.fail), { code: 'NOT_CONNECTED' })
    await app.close()
  })

  it('borrows through a callback if the module says so, unless the method refuses', async (t) => {
    const node = await OneNode.inline()
    t.after(() => node.stop())
    @Injectable()
    class Exempt {
      @Lock('orders/1', { waitMs: 0, borrow: false })
      async update(): Promise<void> {}
    }
    const unseen = (call) => () => new Promise((resolve, reject) => call().then((it) => resolve(it), reject))
    for (const borrow of [true, false]) {
      const module = LockkeeperModule.forRootAsync({
        useFactory: () => ({ addresses: node.address, borrow }),
      })
      const app = await Test.createTestingModule({ imports: [module], providers: [Orders, Exempt] }).compile()
      await using _ = { [Symbol.asyncDispose]: () => app.close() }
      const orders = await app.resolve(Orders)
      const nested = orders.update(
        1,
        unseen(() => orders.update(1)),
      )
      if (borrow) assert.equal(await nested, 'orders/1')
      else await assert.rejects(nested, { code: 'TIMEOUT' })
      await assert.rejects(
        orders.update(
          1,
          unseen(() => app.get(Exempt).update()),
        ),
        { code: 'TIMEOUT' },
      )
    }
  })

  it('lends its lock to nested calls of any depth, one at a time', async () => {
    await using t = await testCluster()
    const orders = withKeeper(new Orders(), await t.connect())
    const steps: string[] = []
    const nested = () =>
      orders.update(1, async () => {
        steps.push('begins')
        await orders.update(2, () => orders.update(1, () => steps.push(`token ${assertHeld().token}`)))
      })
    await orders.update(1, () => Promise.all([nested(), nested()]))
    assert.deepEqual(steps, ['begins', 'token 1', 'begins', 'token 1'])
  })

  it('refuses an exclusive call under a shared lock of the same name', async () => {
    class Readers extends Orders {
      @Lock('orders/1', { mode: 'shared' })
      async read(): Promise<unknown> {
        return await this.update(1)
      }
    }
    await using t = await testCluster()
    await assert.rejects(withKeeper(new Readers(), await t.connect()).read(), { code: 'DEADLOCK' })
  })

  it('rejects if the lock was lost during the call', async () => {
    await using t = await testCluster()
    const orders = withKeeper(new Orders(), await t.connect())
    await assert.rejects(
      orders.update(1, () => t.expire(assertHeld())),
      LockLostError,
    )
  })

  it('does not run the method without a keeper', async () => {
    await assert.rejects(new Orders().update(1, assert.fail), /Orders.update\(\) has @Lock.*withKeeper/)
  })

  it('keeps the route of a controller, and the lock of a request during shutdown', async (context) => {
    const events = new EventEmitter()
    @Controller()
    class Reports {
      @Lock('report')
      @Get('report')
      async report(): Promise<number> {
        events.emit('locked')
        await once(events, 'closing')
        return assertHeld().token
      }

      beforeApplicationShutdown(): void {
        events.emit('closing')
      }
    }
    const node = await OneNode.start()
    context.after(() => node.stop())
    const lockkeeper = LockkeeperModule.forRootAsync({
      imports: [
        {
          module: class {},
          providers: [{ provide: 'address', useValue: node.address }],
          exports: ['address'],
        },
      ],
      inject: ['address'],
      useFactory: async (addresses: string) => ({ addresses, connectTimeoutMs: 60_000, ttlMs: 60_000 }),
    })
    const module = await Test.createTestingModule({ imports: [lockkeeper], controllers: [Reports] }).compile()
    const app = module.createNestApplication(new ExpressAdapter())
    await app.listen(0, '127.0.0.1')
    const response = fetch(`${await app.getUrl()}/report`, { headers: { connection: 'close' } }).then((it) =>
      it.text(),
    )
    await Promise.race([once(events, 'locked'), response])
    await app.close()
    assert.equal(await response, '1')
    await assert.rejects(app.get(KEEPER).lock('a'), { code: 'CLOSED' })
  })
})

describe('the shutdown of the module', () => {
  class Jobs {
    @Lock('job')
    async run(work: (lock: CurrentLock) => Promise<unknown>): Promise<unknown> {
      return await work(assertHeld())
    }
  }

  async function startPatiently(t: TestCluster) {
    const keeper = await t.connect()
    const imports = [LockkeeperModule.forRoot({ addresses: '', finishMs: 60_000, waitMs: 60_000 })]
    const module = Test.createTestingModule({ imports }).overrideProvider(KEEPER).useValue(keeper)
    return { keeper, app: await (await module.compile()).init() }
  }

  for (const isFirst of [true, false])
    it(`keeps the lock of a job that a module drains, which is imported ${isFirst ? 'first' : 'last'}`, async (context) => {
      const node = await OneNode.start()
      context.after(() => node.stop())
      let running: Promise<unknown> | undefined
      const queue = {
        module: class {},
        global: true,
        providers: [{ provide: 'worker', useValue: { onApplicationShutdown: () => running } }],
      }
      const locks = LockkeeperModule.forRoot({ addresses: node.address, connectTimeoutMs: 60_000 })
      const imports = isFirst ? [queue, locks] : [locks, queue]
      const app = await (await Test.createTestingModule({ imports, providers: [Jobs] }).compile()).init()
      let closed: Promise<void> | undefined
      running = app.get(Jobs).run(async (lock) => {
        closed = app.close()
        await sleep(200)
        lock.assertHeld()
        return 'paid'
      })
      assert.equal(await running, 'paid')
      await closed
    })

  it('aborts work after finishMs, waits for waitMs, and keeps its lock', async () => {
    await using t = await testCluster({ nodes: 1 })
    const imports = [LockkeeperModule.forRoot({ addresses: '', finishMs: 2_000, waitMs: 1_000 })]
    const module = Test.createTestingModule({ imports, providers: [Jobs] })
    const app = await (
      await module
        .overrideProvider(KEEPER)
        .useValue(await t.connect())
        .compile()
    ).init()
    const { signal } = await new Promise<CurrentLock>((begun) => {
      void app.get(Jobs).run((lock) => new Promise(() => begun(lock)))
    })
    const [other, seen] = [await t.connect(), []]
    let isClosed = false
    void app.close().then(() => (isClosed = true))
    for (const step of ['1900ms', '1s', '200ms']) {
      await t.advance(step)
      seen.push([signal.aborted, (await other.get('job')).holderCount, isClosed])
    }
    assert.deepEqual(seen, [
      [false, 1, false],
      [true, 1, false],
      [true, 1, true],
    ])
  })

  for (const signal of ['SIGTERM', undefined])
    it(`waits for a lock in a finally block, and then tells a leader to stop, ${signal ? 'after' : 'without'} a signal`, async () => {
      await using t = await testCluster({ nodes: 1 })
      const { app, keeper } = await startPatiently(t)
      const [leadership] = await Promise.all([
        keeper.election('leader').campaign(''),
        keeper.group('hosts').join(''),
      ])
      const lock = await keeper.lock('job')
      const closed = app.close(signal)
      await t.advance('5s')
      lock.assertHeld()
      await lock.release()
      await t.advance('1s')
      assert.ok(leadership.signal.aborted)
      assert.equal(await (await t.connect()).tryLock('leader'), null)
      await leadership.resign()
      await closed
    })

  it('starts no work that still waits, but lets running work take further locks', async () => {
    await using t = await testCluster({ nodes: 1 })
    const { app, keeper } = await startPatiently(t)
    const taken = await (await t.connect()).lock(['next', 'nested'])
    const waiting = assert.rejects(
      keeper.withLock('next', () => assert.fail('it has begun')),
      { code: 'CLOSED' },
    )
    const running = keeper.withLock('job', () => keeper.withLock('nested', () => 'paid'))
    await t.advance('1s')
    const closed = app.close()
    await t.advance('1s')
    await taken.release()
    await waiting
    assert.equal(await running, 'paid')
    await t.advance('1s')
    await closed
  })

  it('needs no virtual time by default, even if work hangs', async () => {
    await using t = await testCluster({ nodes: 1 })
    const app = await start(t, Jobs)
    await new Promise((begun) => app.get(Jobs).run(() => new Promise(begun)))
    const beganMs = t.now.getTime()
    await app.close()
    assert.ok(t.now.getTime() - beganMs < 100)
    assert.equal(await (await t.connect()).tryLock('job'), null)
  })

  it('refuses an invalid time before it connects', async () => {
    const imports = [LockkeeperModule.forRoot({ addresses: '', finishMs: -1 })]
    await assert.rejects(Test.createTestingModule({ imports }).compile(), /finishMs is -1/)
  })
})

describe('@Scheduled', () => {
  class Payouts {
    readonly runs: unknown[] = []

    @Scheduled('payouts', { cron: '0 2 * * *', timeZone: 'Europe/Berlin' })
    pay({ due }: ScheduledRun): void {
      this.runs.push(due)
    }
  }

  it('runs on one of all instances at its time', async () => {
    await using t = await testCluster({ now: new Date('2026-01-01T00:59:50Z') })
    const apps = [await start(t, Payouts), await start(t, Payouts)]
    const runs = () => apps.flatMap((app) => app.get(Payouts).runs)
    await t.advance('9s')
    assert.deepEqual(runs(), [])
    await t.advance('9s')
    assert.deepEqual(runs(), [new Date('2026-01-01T01:00:00Z')])
  })

  it('refuses to start on a provider that is not a singleton', async () => {
    await using t = await testCluster()
    for (const scope of [Scope.REQUEST, Scope.TRANSIENT])
      await assert.rejects(start(t, { provide: Payouts, useClass: Payouts, scope }), /Payouts.pay.*singleton/)
  })
})

describe('@Elected', () => {
  class Relay {
    readonly terms: CurrentLock[] = []

    constructor(readonly work: (term: CurrentLock) => unknown = () => undefined) {}

    @Elected('relay', { value: 'here' })
    lead(term: CurrentLock): unknown {
      this.terms.push(term)
      return this.work(term)
    }
  }

  async function candidate(t: TestCluster, work?: Relay['work']) {
    const relay = new Relay(work)
    const app = await start(t, { provide: Relay, useValue: relay }, { provide: 'alias', useExisting: Relay })
    await t.advance('2.5s')
    return { app, terms: relay.terms }
  }

  it('leads until the leadership is lost, and then campaigns again', async () => {
    await using t = await testCluster()
    const [first, second] = [await candidate(t), await candidate(t)]
    const election = (await t.connect()).election('relay')
    assert.equal((await election.leader())?.value, 'here')
    assert.equal((await election.candidates()).length, 1)
    assert.deepEqual([first.terms.length, second.terms.length], [1, 0])
    await t.expire(first.terms[0]!)
    assert.ok(first.terms[0]!.signal.reason instanceof LockLostError)
    await t.expire(second.terms[0]!)
    assert.equal(first.terms.length, 2)
  })

  it('resigns at shutdown, but only when the method has ended', async () => {
    await using t = await testCluster()
    const events = new EventEmitter()
    const second = new Relay()
    const first = await candidate(t, ({ signal }) =>
      once(events, 'never', { signal }).finally(() => once(events, 'flushed')),
    )
    const other = await start(t, { provide: Relay, useValue: second })
    const closed = first.app.close()
    await t.advance('1s')
    assert.deepEqual([first.terms[0]!.signal.aborted, second.terms.length], [true, 0])
    events.emit('flushed')
    await closed
    await t.advance('100ms')
    assert.equal(second.terms.length, 1)
    // Nest has one logger for the process: that of the newest application.
    assert.deepEqual(other.errors, [])
  })

  it('logs a failure, aborts the signal, and tries again once per second', async () => {
    await using t = await testCluster()
    const { app, terms } = await candidate(t, () => assert.fail('broken'))
    assert.deepEqual(
      terms.map(({ signal }) => signal.aborted),
      [true, true, true],
    )
    assert.equal(app.errors.length, 3)
  })
})

const JOBS = {
  '@Scheduled with every': () => Scheduled('job', { every: '1h' }),
  '@Scheduled with cron': () => Scheduled('job', { cron: '1 0 0 * * *' }),
  '@Elected': () => Elected('job'),
}

for (const [kind, Job] of Object.entries(JOBS))
  describe(`a method with ${kind}`, () => {
    const Traced = (_owner, _key, descriptor) => {
      const inner = descriptor.value
      descriptor.value = function (...args) {
        return inner.apply(this, args)
      }
    }
    const Bound = (_owner, _key, { value }) => ({
      get() {
        return value.bind(this)
      },
    })

    /** The topmost decorator comes first. */
    function decorated(...decorators) {
      class Jobs {
        runs = 0

        async run() {
          assertHeld('job')
          this.runs++
        }
      }
      const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run')
      Object.defineProperty(
        Jobs.prototype,
        'run',
        Reflect.decorate(decorators, Jobs.prototype, 'run', descriptor),
      )
      return Jobs
    }

    async function outcome(Jobs) {
      await using t = await testCluster({ nodes: 1 })
      const app = await start(t, Jobs)
      await t.advance('2s')
      await t.advanceUntil(app.close())
      return [app.get(Jobs).runs, app.errors]
    }

    const shapes = {
      'below a decorator that wraps it': () => decorated(Traced, Job()),
      'above a decorator that wraps it': () => decorated(Job(), Traced),
      'below a decorator that makes it a getter': () => decorated(Bound, Job()),
      'in a class that inherits it': () => class extends decorated(Traced, Job()) {},
      'above @Lock with the same name': () => decorated(Job(), Lock('job')),
      'below @Lock with the same name and another': () => decorated(Lock(['other', 'job']), Job()),
    }
    for (const [shape, make] of Object.entries(shapes))
      it(`runs ${shape}`, async () => assert.deepEqual(await outcome(make()), [1, []]))

    it('is reported if a subclass overrides it without the decorator', async () => {
      class Override extends decorated(Job()) {
        async run() {}
      }
      assert.match((await outcome(Override))[1].join(), /Override.run\(\) does not run/)
    })

    it('shares its lock with the @Lock methods that have the option borrow, one at a time and until they have ended', async () => {
      await using t = await testCluster({ nodes: 1 })
      const ends = []
      class Jobs {
        @Job()
        run() {
          void this.write()
          void this.write()
        }

        @Lock('job', { borrow: true })
        async write() {
          await new Promise((end) => ends.push(end))
        }
      }
      const app = await start(t, Jobs)
      await t.advance('2s')
      const closed = app.close()
      for (const count of [1, 2]) {
        assert.deepEqual([ends.length, (await (await t.connect()).get('job')).holderCount], [count, 1])
        ends.at(-1)()
        await t.advance('100ms')
      }
      await closed
    })
  })
