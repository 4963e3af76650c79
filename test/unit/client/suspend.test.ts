// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { script } from './script.js'
import { Served } from './served.js'

/** A test can't suspend its machine. This does the same to one process: it stops, and so does its monotonic clock. */
const SUSPEND = `
  function suspend() {
    const { hrtime } = process
    const beforeNs = hrtime.bigint()
    process.kill(process.pid, 'SIGSTOP')
    const sleptNs = hrtime.bigint() - beforeNs
    const bigint = () => hrtime.bigint() - sleptNs
    const toPair = (ns) => [Number(ns / 1_000_000_000n), Number(ns % 1_000_000_000n)]
    process.hrtime = Object.assign(() => toPair(bigint()), { bigint })
  }`

describe('the clock of a client', { skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  const served = new Served()

  it('counts a suspension of the machine, so that the first check afterwards finds the lock lost (P6)', async () => {
    await using holder = script(
      served.address,
      `import { connect } from 'lockkeeper'
      ${SUSPEND}
      const lock = await (await connect(addresses, { ttlMs: 4_000 })).lock('laptop')
      console.log('granted')
      suspend()
      try { lock.assertHeld() } catch (error) { console.log(error.code) }
      process.exit()`,
    )
    await holder.line(/granted/)
    await using _next = await (await served.connect()).lock('laptop')
    holder.signal('SIGCONT')
    assert.equal((await holder.ended()).stdout, 'granted\nLOCK_LOST\n')
  })

  it('leaves no second session if a new call finds the loss while strict work waits', async () => {
    const other = await served.connect({ ttlMs: 60_000 })
    await new Promise((begun) => other.once('busy', () => new Promise(begun), { ttl: '1h' }))
    await using waiter = script(
      served.address,
      `import { connect } from 'lockkeeper'
      const keeper = await connect(addresses, { ttlMs: 3_000, connectTimeoutMs: 30_000 })
      const waiting = keeper.once('busy', () => 'twice', { ttl: '1h' }).catch(({ outcome }) => outcome)
      await keeper.lock('sent')
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000)
      await keeper.lock('next')
      await keeper.close()
      console.log(await waiting)`,
    )
    // A session that the keeper has forgotten would keep the process running.
    assert.equal((await waiter.ended()).stdout, 'notDone\n')
  })

  it('does not move when the wall clock is set', async (t) => {
    const lock = await (await served.connect({ ttlMs: 60_000 })).lock('stepped')
    for (const stepMs of [3_600_000, -3_600_000]) {
      t.mock.timers.enable({ apis: ['Date'], now: Date.now() + stepMs })
      const { state, remainingMs } = lock
      t.mock.timers.reset()
      assert.equal(state, 'held')
      assert.ok(remainingMs < 60_000)
    }
  })
})
