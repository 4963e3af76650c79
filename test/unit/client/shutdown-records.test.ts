import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { bullmqProcessor, consumeOnce } from '../../../src/client/guards/index.js'
import { NotDoneError, outcomeOf } from '../../../src/client/index.js'
import { withOutcome } from '../../../src/client/outcome.js'
import { untilAborted } from '../../../src/platform/pause.js'
import { testCluster } from '../../../src/testing/index.js'

const STRICT = { ttl: '1h', strict: true } as const
const thrower = (errorOf) => async (lock) => {
  await untilAborted(lock.signal)
  throw errorOf(lock.signal.reason)
}
/** The work for each ending, and whether it gives up. */
const ENDINGS = {
  'throws the reason': [thrower((reason) => reason), true],
  'wraps the reason': [thrower((cause) => new Error('aborted', { cause })), true],
  'throws an error that is notDone': [thrower(() => new NotDoneError('nothing was sent')), true],
  'throws another error': [thrower(() => new Error('declined')), false],
  'may have committed': [thrower((cause) => withOutcome(new Error('commit', { cause }), 'unknown')), false],
  returns: [({ signal }) => untilAborted(signal), false],
} as const

async function twoHosts() {
  const t = await testCluster({ nodes: 1, now: new Date('2030-01-01T01:59:58Z') })
  return Object.assign(t, { old: await t.connect(), next: await t.connect() })
}

describe('a scheduled run at a shutdown', () => {
  const SCHEDULES = {
    every: { every: '1h' },
    'every with atLeast': { every: '1h', atLeast: '5s' },
    cron: { cron: '0 2 * * *' },
    'cron with atLeast': { cron: '0 2 * * *', atLeast: '5s' },
  } as const
  const endings = { ...ENDINGS, 'outlasts its process': [() => new Promise(() => {}), true] } as const

  for (const [kind, when] of Object.entries(SCHEDULES))
    for (const [ending, [work, givesUp]] of Object.entries(endings))
      for (const more of [{}, { strict: false }]) {
        const isRepeated = givesUp && (more.strict === false || ending === 'throws an error that is notDone')
        const isReported = givesUp && (!isRepeated || ending === 'outlasts its process')
        it(`of ${kind}${'strict' in more ? ' that may repeat' : ''} is ${isRepeated ? '' : 'not '}repeated if it ${ending}`, async () => {
          await using t = await twoHosts()
          t.old.schedule('job', { ...when, ...more, onError() {} }, work)
          await t.advance('3s')
          const seen = []
          t.next.schedule('job', { ...when, ...more, onError: (error) => seen.push(error.outcome) }, () =>
            seen.push('run'),
          )
          await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
          t.freeze(t.old)
          await t.advance(ending === 'outlasts its process' ? '30s' : '10s')
          assert.deepEqual(seen, [...(isReported ? ['unknown'] : []), ...(isRepeated ? ['run'] : [])])
          const { cooldownLeftMs } = await t.next.get('job')
          // Only the cooldown keeps a host of 0.10.0 from running this period again.
          assert.ok(cooldownLeftMs <= 3_600_000 && ('cron' in when || cooldownLeftMs > 3_500_000))
        })
      }

  it('that may repeat is repeated if a wait inside of an inner lock is cancelled', async () => {
    await using t = await twoHosts()
    const options = { every: '1h', strict: false, onError() {} } as const
    await t.next.lock('taken')
    t.old.schedule('job', options, () => t.old.withLock('inner', () => t.old.lock('taken')))
    await t.advance('1s')
    await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
    assert.ok(await t.next.tryLock('job'))
  })

  it('of cron with atLeast that may repeat is repeated after a crash too', async () => {
    await using t = await twoHosts()
    const options = { cron: '0 2 * * *', atLeast: '30s', strict: false, onError() {} } as const
    let runs = 0
    t.old.schedule('job', options, () => new Promise(() => {}))
    await t.advance('3s')
    t.next.schedule('job', options, () => runs++)
    t.freeze(t.old)
    await t.advance('45s')
    assert.equal(runs, 1)
  })
})

describe('a job of BullMQ at a shutdown', () => {
  const once = (options) => (keeper, work) =>
    consumeOnce(keeper, { key: () => 'job', ttl: '1h', ...options }, (_, claim) => work(claim))
  const WRAPPERS = {
    bullmqProcessor: (keeper, work) =>
      bullmqProcessor(keeper, { name: () => 'job' }, (_, lock) => work(lock)),
    'consumeOnce that may repeat': once({ strict: false }),
    consumeOnce: once({}),
  }

  for (const [wrapper, wrap] of Object.entries(WRAPPERS))
    for (const [ending, [work, givesUp]] of Object.entries(ENDINGS)) {
      const isDelayed = givesUp && (wrapper !== 'consumeOnce' || ending === 'throws an error that is notDone')
      it(`with ${wrapper} is ${isDelayed ? '' : 'not '}delayed if it ${ending}`, async (context) => {
        await using t = await twoHosts()
        const moveToDelayed = context.mock.fn(async () => undefined)
        const ended = wrap(t.old, work)({ moveToDelayed }, 'worker').catch(({ name }) => name)
        await t.advance('100ms')
        await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
        assert.equal((await ended) === 'DelayedError', isDelayed)
        assert.equal(moveToDelayed.mock.callCount(), Number(isDelayed))
      })
    }
})

describe('strict work at a shutdown', () => {
  const again = (t) => t.advanceUntil(t.next.once('key', () => 'again', STRICT).catch(outcomeOf))

  for (const [ending, [work]] of Object.entries(ENDINGS)) {
    const expected = { 'throws an error that is notDone': 'again', returns: 'paid' }[ending] ?? 'unknown'
    it(`records that it ${ending}, and the next caller gets "${expected}"`, async () => {
      await using t = await twoHosts()
      const ended = t.old
        .once('key', (claim) => work(claim).then(() => 'paid'), STRICT)
        .catch(() => undefined)
      await t.advance('100ms')
      await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
      assert.equal(await ended, ending === 'returns' ? 'paid' : undefined)
      assert.equal((await t.next.get('key')).cooldownLeftMs, 0)
      assert.equal(await again(t), expected)
    })
  }

  for (const when of ['before', 'during'])
    it(`stores its result if its key is taken by force ${when} the wait, and it returns`, async () => {
      await using t = await twoHosts()
      let end: (result: string) => void
      const ended = t.old
        .once('key', () => new Promise((resolve) => (end = resolve)), STRICT)
        .catch(outcomeOf)
      await t.advance('100ms')
      if (when === 'before') await Promise.all([t.next.forceRelease('key'), t.advance('100ms')])
      const closed = t.old.close({ waitMs: 1_000 })
      if (when === 'during') await t.next.forceRelease('key')
      end('paid')
      await t.advanceUntil(closed)
      assert.equal(await ended, when === 'before' ? 'done' : 'paid')
      assert.equal(await again(t), 'paid')
    })

  it('leaves the key free if the keeper is closed while its request is on the way', async () => {
    await using t = await twoHosts()
    const calls = Array.from({ length: 3 }, (_, k) =>
      t.old.once(`key${k || ''}`, assert.fail, STRICT).catch(outcomeOf),
    )
    await t.advanceUntil(t.old.close())
    assert.deepEqual(await Promise.all(calls), ['notDone', 'notDone', 'notDone'])
    assert.equal(await again(t), 'again')
  })

  it('stores its result in a new session if the old one is lost while it runs', async () => {
    await using t = await twoHosts()
    const running = {}
    const work = (claim) => new Promise((end) => Object.assign(running, { claim, end }))
    const ended = t.old.once('key', work, STRICT).catch(outcomeOf)
    await t.advance('100ms')
    await t.old.close()
    await t.expire(running.claim)
    running.end('paid')
    assert.equal(await t.advanceUntil(ended), 'done')
    assert.equal(await again(t), 'paid')
  })

  it('reports a stored result as stored, although its caller has hung up', async () => {
    await using t = await twoHosts()
    const caller = new AbortController()
    const work = ({ signal }) => untilAborted(signal).then(() => caller.abort() ?? 'paid')
    const ended = t.old.once('key', work, { ...STRICT, signal: caller.signal })
    await t.advance('100ms')
    await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
    assert.equal(await ended, 'paid')
  })
})

describe('withLock() whose work returns after a shutdown has aborted its signal', () => {
  for (const [what, meanwhile, message] of [
    ['does not claim a loss if the lock was kept', () => {}, /^the work has returned after a shutdown/],
    ['reports a release by force', (t) => t.next.forceRelease('job'), /was lost/],
    ['does not claim one after waitMs', (t) => t.advance('1m'), /^the work has returned after a shutdown/],
  ] as const)
    it(what, async () => {
      await using t = await twoHosts()
      let end: (result: number) => void
      const ended = t.old.withLock('job', () => new Promise((resolve) => (end = resolve)))
      await t.advance('100ms')
      void t.old.close({ waitMs: 1_000 })
      await meanwhile(t)
      end(7)
      await assert.rejects(ended, { name: 'LockLostError', outcome: 'done', result: 7, message })
    })
})

it('keeps the outcome of a cancelled wait when other work throws the reason of its signal', async () => {
  await using t = await twoHosts()
  const working = t.old.withLock('job', ENDINGS['throws the reason'][0]).catch((error) => error)
  const waiting = t.old.lock('job').catch((error) => error)
  await t.advance('100ms')
  await t.advanceUntil(t.old.close({ waitMs: 1_000 }))
  assert.deepEqual([outcomeOf(await working), outcomeOf(await waiting)], ['unknown', 'notDone'])
})
