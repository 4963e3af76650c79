import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import { cronTask, type Keeper, type ScheduledRun, ScheduleOverrunError } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { World } from './peer.js'
import { Served, until, waiting } from './served.js'

const fail = (error: unknown): never => assert.fail(String(error))

describe('a schedule', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect()
    bob = await served.connect()
  })

  it('runs once per period, however many hosts have it', async () => {
    const everyMs = 300
    const runs: { readonly host: string; readonly atMs: number; readonly token: number }[] = []
    const on = (host: string) => (run: ScheduledRun) => {
      runs.push({ host, atMs: performance.now(), token: run.token })
    }
    await using _ann = ann.schedule('tick', { every: `${everyMs}ms`, onError: fail }, on('ann'))
    await using _bob = bob.schedule('tick', { every: `${everyMs}ms`, onError: fail }, on('bob'))
    await until(() => runs.length >= 6)
    for (const [k, run] of runs.entries()) {
      if (k === 0) continue
      // The period is counted from the moment at which its host received the grant; the tolerance is for a pause between that and our check.
      assert.ok(run.atMs - runs[k - 1]!.atMs > everyMs * 0.7, JSON.stringify(runs))
      assert.ok(run.token > runs[k - 1]!.token)
    }
    assert.deepEqual(new Set(runs.map(({ host }) => host)), new Set(['ann', 'bob']))
  })

  it('keeps other hosts from running until the period is over that began with the run', async () => {
    let ran = 0
    await using schedule = ann.schedule('rest', { every: '60000ms', onError: fail }, () => {
      ran++
    })
    await until(async () => ran === 1 && (await bob.get('rest')).cooldownLeftMs > 0)
    const { cooldownLeftMs: cooldownMs, holderCount: holding } = await bob.get('rest')
    assert.ok(cooldownMs > 50_000 && cooldownMs <= 60_000, `${cooldownMs}`)
    assert.equal(holding, 0)
    assert.equal(await bob.lock('rest', { ifAvailable: true }), null)
    await schedule.stop()
    await waiting(bob, 'rest', 0)
  })

  it('reports what a run throws, and runs again', async () => {
    const errors: unknown[] = []
    let runs = 0
    await using _schedule = ann.schedule(
      'throws',
      { every: '50ms', onError: (error) => errors.push(error) },
      () => {
        runs++
        if (runs === 1) throw new Error('first')
        return Promise.reject(new Error('later'))
      },
    )
    await until(() => errors.length >= 2)
    assert.deepEqual(
      errors.slice(0, 2).map((error) => (error as Error).message),
      ['first', 'later'],
    )
  })

  it('aborts a run that takes too long, and lets another host run', async () => {
    const errors: unknown[] = []
    let runs = 0
    let end = (): void => undefined
    const stuck = (run: ScheduledRun): Promise<void> => {
      runs++
      return new Promise((resolve) => {
        end = () => {
          assert.throws(() => run.assertHeld(), { name: 'LockLostError' })
          resolve()
        }
      })
    }
    const options = { every: '100ms', atMost: '150ms', onError: (error: unknown) => errors.push(error) }
    const schedule = ann.schedule('stuck', options, stuck)
    await until(() => errors.length > 0)
    assert.ok(errors[0] instanceof ScheduleOverrunError)
    await using _other = await bob.lock('stuck', { waitMs: 5_000 })
    // This host joins the queue again when its own run has ended, not before.
    assert.deepEqual([runs, (await bob.get('stuck')).waiterCount], [1, 0])
    const stopped = schedule.stop()
    end()
    await stopped
    assert.equal(errors.length, 1)
  })

  it('moves to another host for the next period when its lock is taken by force', async () => {
    const everyMs = 1_000
    const errors: unknown[] = []
    const tokens: number[] = []
    let end = (): void => undefined
    const options = {
      every: `${everyMs}ms`,
      atLeast: '300ms',
      strict: false,
      onError: (error: unknown) => errors.push(error),
    }
    const schedule = ann.schedule('taken', options, (run) => {
      tokens.push(run.token)
      return new Promise<void>((resolve) => {
        end = resolve
        run.signal.addEventListener('abort', () => resolve())
      })
    })
    await until(() => tokens.length === 1)
    // Later than `atLeast` after its beginning: then only the loss can cause a cooldown.
    const beganMs = performance.now()
    await until(() => performance.now() - beganMs > 300)
    await bob.forceRelease('taken', { note: 'host on fire' })
    await until(() => errors.length === 1)
    assert.match(String(errors[0]), /host on fire/)
    await schedule.stop()
    const { cooldownLeftMs: cooldownMs } = await bob.get('taken')
    assert.ok(cooldownMs > 0 && cooldownMs <= 300, `${cooldownMs}`)
    await using _other = bob.schedule(
      'taken',
      { every: `${everyMs}ms`, onError: fail },
      (run) => void tokens.push(run.token),
    )
    await until(() => tokens.length === 2)
    assert.ok(tokens[1]! > tokens[0]!)
    end()
  })

  it('ends when its keeper is closed, and leaves its run to another host', async () => {
    const closed = await served.connect()
    await ann.suspend('closed')
    const errors: unknown[] = []
    const options = { every: '1h', onError: (error: unknown) => errors.push(error) } as const
    const schedule = closed.schedule('closed', options, () => assert.fail('ran'))
    await until(() => errors.length > 0)
    await closed.close()
    await schedule.stop()
    await ann.resume('closed')
    await new Promise((work) => bob.schedule('closed', options, work))
    assert.match(
      errors.join('|'),
      /^ScheduleMissedError: the run of "closed" cannot start: its name is suspended[^|]*$/,
    )
  })

  it('refuses invalid options', async () => {
    const invalid = { name: 'RefusedError', code: 'INVALID' }
    const never = (): never => assert.fail('ran')
    for (const every of [0, -1, Number.NaN, '32d', '0s', 'soon' as '1s'] as const)
      assert.throws(() => ann.schedule('x', { every, onError: fail }, never), invalid)
    assert.throws(() => ann.schedule('x', { every: '1ms', atMost: 0, onError: fail }, never), invalid)
    assert.throws(
      () => ann.schedule('x', { every: '1ms', whenLate: 'panic' as 'skip', onError: fail }, never),
      invalid,
    )
    const errors: unknown[] = []
    await using _schedule = ann.schedule('', { every: '1ms', onError: (error) => errors.push(error) }, never)
    await until(() => errors.length > 0)
    assert.equal((errors[0] as { code: string }).code, 'INVALID')
  })
})

describe('a period of two seconds', () => {
  /** The time from the start of a run that takes this long to the start of the next, in tenths of a second. */
  async function distanceAfter(tookMs: number, whenLate: 'skip' | 'queue'): Promise<number> {
    await using t = await testCluster({ nodes: 1 })
    const starts: number[] = []
    let end = (): void => undefined
    const first = new Promise<void>((resolve) => (end = resolve))
    const keeper = await t.connect()
    keeper.schedule(
      'late',
      { every: '2s', whenLate, onError() {} },
      () => starts.push(t.now.getTime()) && first,
    )
    await t.advance(`${tookMs}ms`)
    end()
    await t.advance('2s')
    return Math.round((starts[1]! - starts[0]!) / 100)
  }

  it('counts from the start of a run', async () => {
    assert.equal(await distanceAfter(500, 'skip'), 20)
    assert.equal(await distanceAfter(500, 'queue'), 20)
  })

  it('waits for its next multiple after a run that has outlasted it, or is due at once', async () => {
    assert.equal(await distanceAfter(2_500, 'skip'), 40)
    assert.equal(await distanceAfter(2_500, 'queue'), 25)
  })
})

describe('a host', () => {
  async function start(work: (run: ScheduledRun) => unknown) {
    const world = new World()
    const keeper = await world.connect()
    const errors: { code?: string }[] = []
    const schedule = keeper.schedule('job', { every: '1h', onError: (error) => errors.push(error!) }, work)
    await world.clock.turn()
    return { world, link: world.link, errors, schedule }
  }

  it('reports that the nodes have no schedules yet, and offers again', async () => {
    const { world, link, errors, schedule } = await start(assert.fail)
    link.refuse(link.last('acquire'), 'UNSUPPORTED')
    await world.clock.pass(500)
    assert.deepEqual([errors.map(({ code }) => code), link.count('acquire')], [['UNSUPPORTED'], 2])
    await schedule.stop()
  })

  it('with cronTask rejects if the nodes have no schedules yet', async () => {
    const world = new World()
    const task = cronTask(await world.connect(), 'job', { atLeast: '1m' }, assert.fail)()
    const rejected = assert.rejects(task, { code: 'UNSUPPORTED', outcome: 'notDone' })
    await world.clock.turn()
    world.link.refuse(world.link.last('acquire'), 'UNSUPPORTED')
    await rejected
  })

  const revoked = Proxy.revocable({}, {})
  revoked.revoke()
  for (const [thrown, message] of [
    [new Error('x'.repeat(100_000)), 'x'.repeat(200)],
    [Object.defineProperty(new Error('no cause'), 'cause', { get: assert.fail }), 'no cause'],
    [revoked.proxy, ''],
    [new Error('declined'), 'declined'],
    [new Error(`${'x'.repeat(199)}😀`), `${'x'.repeat(199)}?`],
    [Object.create(null), ''],
  ])
    it(`records a failure with a message of ${message.length} characters before it offers again`, async () => {
      const { world, link, schedule } = await start(() => Promise.reject(thrown))
      link.grant(link.last('acquire'), 7)
      await world.clock.pass(500)
      const { failed, result } = link.last('finish').operation.value
      assert.deepEqual([failed, result, link.count('acquire')], [true, message, 1])
      link.answer(link.last('finish'), { $case: 'finish', value: { recorded: true } })
      await world.clock.turn()
      assert.equal(link.count('acquire'), 2)
      await schedule.stop()
    })

  it('that is stopped between the grant and the work says that nothing was done', async () => {
    const { world, link, schedule } = await start(assert.fail)
    link.grant(link.last('acquire'), 7)
    await schedule.stop()
    await world.clock.turn()
    assert.equal(link.last('finish').operation.value.notDone, true)
  })
})
