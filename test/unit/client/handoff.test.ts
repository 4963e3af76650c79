import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { inspect } from 'node:util'
import { processPorts } from '../../../src/client/connect.js'
import { parseSecret } from '../../../src/client/handles/exported-lock.js'
import { connectWith, type Keeper, UnreachableError } from '../../../src/client/index.js'
import { script } from './script.js'
import { countsOf, Served, until, waiting } from './served.js'

const OPTIONS = { ttlMs: 60_000, connectTimeoutMs: 60_000 }
const GONE = { code: 'NOT_HELD', message: /cannot be adopted/ }

describe('a lock that is handed to another process', () => {
  const served = new Served()
  const secretOf = async (keeper: Keeper, name: string): Promise<string> =>
    (await (await keeper.lock(name)).export()).reveal()

  /** Its connection breaks instead of delivering the first reply to each request. */
  function connectLossy(): Promise<Keeper> {
    const ports = processPorts({})
    const attach = ports.connector.attach.bind(ports.connector)
    const lost = new Set<string>()
    ports.connector.attach = (address, { onFrame, onClosed }) => {
      let session: number | undefined
      const link = attach(address, {
        onClosed,
        onFrame: (frame) => {
          session ??= frame.welcome?.session?.id
          const { size } = lost
          for (const { slot, seq } of frame.replies) if (slot > 0) lost.add(`${session} ${slot} ${seq}`)
          if (lost.size === size) return onFrame(frame)
          link.close()
          onClosed(new UnreachableError('connection reset'))
        },
      })
      return link
    }
    return connectWith(ports, served.address, OPTIONS)
  }

  it('outlives its exporter, and keeps its names and data', async () => {
    await using exporter = script(
      served.address,
      `const keeper = await (await import('lockkeeper')).connect(addresses, ${JSON.stringify(OPTIONS)})
      const lock = await keeper.lock(['a', 'b'], { data: 'step 1' })
      console.log((await lock.export()).reveal())
      await keeper.close()`,
    )
    const { stdout } = await exporter.ended()
    const keeper = await served.connect(OPTIONS)
    assert.equal(await keeper.tryLock('b'), null)
    const lock = await keeper.adopt(stdout.trim())
    assert.deepEqual([lock.names, (await keeper.get('a')).holders[0]?.data], [['a', 'b'], 'step 1'])
    for await (const { label } of keeper.sessions()) assert.notEqual(label, 'exported lock')
  })

  it('passes all waiters, once at each step, although every reply is lost (P5, P6)', async () => {
    await using ann = await connectLossy()
    await using bob = await connectLossy()
    const other = await served.connect(OPTIONS)
    const lock = await ann.lock('lossy')
    const waiter = other.lock('lossy', { priority: 255 })
    await waiting(other, 'lossy', 1)
    const exporting = lock.export()
    await until(async () => (await other.get('lossy')).holders[0]?.token !== lock.token)
    assert.throws(() => lock.assertHeld(), { code: 'LOCK_LOST' })
    const adopted = await bob.adopt((await exporting).reveal())
    // Tokens are revisions: the waiter is queued, and each hand-over queues a claim, releases one and grants one.
    assert.equal(adopted.token, lock.token + 7)
    await adopted.release()
    assert.equal((await waiter).token, lock.token + 9)
  })

  it('goes to one of many adopters, and to none afterwards', async () => {
    const keepers = await Promise.all(Array.from({ length: 5 }, () => served.connect(OPTIONS)))
    const first = keepers[0]!
    const secret = await secretOf(first, 'raced')
    const adopt = async (keeper: Keeper): Promise<string> => await (await keeper.adopt(secret)).release()
    const outcomes = await Promise.all(keepers.map((keeper) => adopt(keeper).catch(({ code }) => code)))
    assert.deepEqual(outcomes.sort(), [...Array(4).fill('NOT_HELD'), 'released'])
    await assert.rejects(first.adopt(secret), GONE)
    await until(async () => (await countsOf(first, 'raced')).join() === '0,0,0')
  })

  it('cannot be adopted after it was taken by force, whether it is free now or not', async () => {
    const keeper = await served.connect(OPTIONS)
    const secret = await secretOf(keeper, 'forced')
    const stolen = await keeper.lock('forced', { steal: true })
    await assert.rejects(keeper.adopt(secret), GONE)
    await stolen.release()
    await assert.rejects(keeper.adopt(secret), GONE)
    assert.deepEqual(await countsOf(keeper, 'forced'), [0, 0, 0])
  })

  it('is free if nobody adopts it in time', async () => {
    const keeper = await served.connect(OPTIONS)
    const exported = await (await keeper.lock('late')).export({ ttlMs: 4_000 })
    await keeper.lock('late')
    await assert.rejects(keeper.adopt(exported.reveal()), GONE)
  })

  it('stays with its holder if it cannot be exported', async () => {
    const keeper = await served.connect(OPTIONS)
    const downgraded = await keeper.lock('downgraded')
    await downgraded.downgrade()
    const kinds = [{ mode: 'shared' }, { minHoldMs: 1 }, { owner: 'a', reentrant: true }] as const
    for (const lock of [
      downgraded,
      ...(await Promise.all(kinds.map((kind, k) => keeper.lock(`kind ${k}`, kind)))),
    ]) {
      await assert.rejects(lock.export(), { code: 'INVALID' })
      assert.deepEqual([lock.state, await countsOf(keeper, lock.name)], ['held', [1, 0, 0]])
    }
  })

  it('has a secret that is needed, and that logs, errors and the cluster do not show', async () => {
    const keeper = await served.connect(OPTIONS)
    const exported = await (await keeper.lock('secret')).export()
    const secret = exported.reveal()
    const claim = parseSecret(secret)
    const guessed = `lockkeeper_lock1_${Buffer.from(JSON.stringify({ ...claim, key: 7 })).toString('base64url')}`
    await assert.rejects(keeper.adopt(guessed), GONE)
    const shown: unknown[] = [exported, `${exported}`, JSON.stringify(exported), await keeper.get('secret')]
    for (const wrong of [secret.slice(0, -9), `${exported}`, undefined as never]) {
      const error = await keeper.adopt(wrong).catch((error) => error)
      assert.equal(error.code, 'INVALID')
      shown.push(error)
    }
    assert.doesNotMatch(inspect(shown, { depth: 9, showHidden: true }), new RegExp(`${claim.key}|lock1_`))
    assert.equal((await keeper.adopt(secret)).state, 'held')
  })
})
