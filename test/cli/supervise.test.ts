// runner: soak

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { EXIT } from '../../src/cli/exit-codes.js'
import type { ProcessGroup } from '../../src/cli/running/process-group.js'
import { graceMs, LINGER_MS, lostMarginMs, supervise } from '../../src/cli/running/supervise.js'
import { Lease } from '../../src/client/renewal/lease.js'
import { FakeClock } from '../fake-clock.js'
import fc from '../fast-check.js'

const TTL_MS = 10_000
const GRACE_MS = graceMs(TTL_MS)

/** Records the signals that it receives, and when. */
class FakeGroup implements ProcessGroup {
  readonly members = this
  readonly job = this
  readonly sent: string[] = []
  readonly exited: Promise<number>
  readonly outputEnded = Promise.resolve()
  exit!: (code: number) => void
  alive = true
  readonly #clock: FakeClock
  readonly #startMs: number

  constructor(clock: FakeClock) {
    this.#clock = clock
    this.#startMs = clock.nowMs()
    this.exited = new Promise((resolve) => {
      this.exit = resolve
    })
  }

  running(): string[] {
    return this.alive ? ['job'] : []
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.alive) return
    this.sent.push(`${signal} at ${Math.round(this.#clock.nowMs() - this.#startMs)}`)
    if (signal !== 'SIGKILL') return
    this.alive = false
    this.exit(137)
  }
}

/** A lock that was renewed at the start and never again. */
class FakeLock {
  readonly #clock: FakeClock
  readonly #lease: Lease
  readonly #aborter = new AbortController()
  readonly signal = this.#aborter.signal

  constructor(clock: FakeClock) {
    this.#clock = clock
    this.#lease = new Lease(clock.nowMs(), TTL_MS, lostMarginMs(TTL_MS))
    clock.after(this.remainingMs, () => this.lose())
  }

  get remainingMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.#lease.deadlineMs - this.#clock.nowMs())
  }

  lose(): void {
    this.#aborter.abort()
  }
}

function hold() {
  const clock = new FakeClock()
  const group = new FakeGroup(clock)
  const handle = new FakeLock(clock)
  const done = supervise(
    group,
    handle,
    { grace: GRACE_MS, leavesRunning: false, isStopping: () => false },
    clock,
  ).then(({ code }) => code)
  return { clock, group, lose: () => handle.lose(), done }
}

describe('a command that exits', () => {
  it('determines the exit code', async () => {
    const { clock, group, done } = hold()
    await clock.pass(1_000)
    group.alive = false
    group.exit(3)
    assert.equal(await done, 3)
    assert.deepEqual(group.sent, [])
  })

  it('keeps the lock until all processes of its group have ended', async () => {
    const { clock, group, done } = hold()
    let released = false
    void done.then(() => (released = true))
    group.exit(0)
    await clock.pass(LINGER_MS + GRACE_MS - 1)
    assert.deepEqual(group.sent, [`SIGTERM at ${LINGER_MS}`])
    assert.equal(released, false)
    await clock.pass(1)
    assert.deepEqual(group.sent, [`SIGTERM at ${LINGER_MS}`, `SIGKILL at ${LINGER_MS + GRACE_MS}`])
    assert.equal(await done, 0)
  })
})

describe('a command whose lock is lost', () => {
  it('is sent TERM at once, and KILL if it does not exit', async () => {
    const { clock, group, lose, done } = hold()
    await clock.pass(1_000)
    lose()
    await clock.pass(GRACE_MS)
    assert.deepEqual(group.sent[0], 'SIGTERM at 1000')
    assert.match(group.sent[1]!, /^SIGKILL/)
    assert.equal(await done, EXIT.lost)
  })

  it('is not killed if it exits on TERM, and its exit code is replaced by that of the loss', async () => {
    const { clock, group, lose, done } = hold()
    lose()
    await clock.pass(100)
    group.alive = false
    group.exit(0)
    await clock.pass(100)
    assert.equal(await done, EXIT.lost)
    assert.deepEqual(group.sent, ['SIGTERM at 0'])
  })

  it('is killed if other processes of its group continue after it has exited', async () => {
    const { clock, group, lose, done } = hold()
    lose()
    group.exit(0)
    await clock.pass(GRACE_MS)
    assert.match(group.sent.at(-1)!, /^SIGKILL/)
    assert.equal(await done, EXIT.lost)
  })

  it('is killed before the cluster can grant the lock to another client, if renewals are not answered', async () => {
    const { clock, group, done } = hold()
    await clock.pass(TTL_MS - 1)
    assert.deepEqual(group.sent, ['SIGTERM at 8000', `SIGKILL at ${8000 + GRACE_MS}`])
    assert.equal(await done, EXIT.lost)
  })

  it('is killed at once if lockkeeper was frozen until after the TTL', async () => {
    const { clock, group, done } = hold()
    await clock.pass(1_000)
    clock.stall(60_000)
    await clock.pass(0)
    assert.deepEqual(group.sent, ['SIGTERM at 61000', 'SIGKILL at 61000'])
    assert.equal(await done, EXIT.lost)
  })

  it('is killed in time if lockkeeper was frozen for a part of the grace period', async () => {
    const { clock, group, done } = hold()
    await clock.pass(7_900)
    clock.stall(1_000)
    await clock.pass(TTL_MS)
    assert.deepEqual(group.sent, ['SIGTERM at 8900', `SIGKILL at ${8000 + GRACE_MS}`])
    assert.equal(await done, EXIT.lost)
  })
})

describe('the margin before the end of the TTL', () => {
  const ttlMs = fc.integer({ min: 1_000, max: 24 * 60 * 60 * 1_000 })

  it('leaves time for TERM and then KILL before the cluster can grant the lock to another client', () => {
    fc.assert(
      fc.property(ttlMs, (ttlMs) => {
        const lostAtMs = new Lease(0, ttlMs, lostMarginMs(ttlMs)).deadlineMs
        assert.ok(lostAtMs + graceMs(ttlMs) < ttlMs * 0.95)
      }),
    )
  })

  it('is not more than the client allows', () => {
    fc.assert(
      fc.property(ttlMs, (ttlMs) => {
        const lostAtMs = new Lease(0, ttlMs, lostMarginMs(ttlMs)).deadlineMs
        assert.ok(Math.abs(ttlMs - lostAtMs - lostMarginMs(ttlMs)) < 0.001)
      }),
    )
  })

  it('is two seconds for the default TTL of ten', () => {
    assert.equal(lostMarginMs(10_000), 2_000)
    assert.equal(lostMarginMs(60_000), 12_000)
    assert.equal(lostMarginMs(3_000), 1_000)
  })
})
