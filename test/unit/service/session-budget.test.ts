import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { SessionBudget } from '../../../src/service/admission/session-budget.js'
import { submit } from '../../../src/service/admission/submit.js'
import { HandDrivenNode, keepAlive, open } from '../replica/hand-driven.js'

/** A node with room for 300 sessions with a TTL of 10 s. */
async function budgeted() {
  const node = await HandDrivenNode.leading()
  const context = { ...node.servedClients.context, sessionBudget: new SessionBudget(node.replica, 90) }
  const listener = { isGone: false, onReply: () => undefined }
  const refusalOf = (command: Command) => submit(context, command, listener)
  let key = 0
  /** Asks for 600 sessions at once, and returns how many were accepted. */
  const burst = (ttlMs = 10_000, name = '') =>
    Array.from({ length: 600 }, () =>
      refusalOf({ op: 'openSession', key: ++key, ttlMs, label: '', principal: { name, roles: [] } }),
    ).filter((refusal) => refusal === undefined).length
  return { node, context, listener, refusalOf, burst }
}

describe('the budget of sessions', () => {
  it('refuses what exceeds it, even in a burst, and keeps serving the open sessions', async () => {
    const { node, refusalOf, burst } = await budgeted()
    assert.equal(burst(), 300)
    await node.clock.pass(200)
    const refusal = refusalOf(open(9_999))!
    assert.equal(refusal.code, 'BUSY')
    assert.match(refusal.message, /90 renewals per second.*raise clients.renewalsPerSecondMax/)
    assert.deepEqual([refusalOf(open(1)), refusalOf(keepAlive(1, 1))], [undefined, undefined])
  })

  it('has room again when sessions are closed or expire', async () => {
    const { node, refusalOf, burst } = await budgeted()
    burst()
    await node.clock.pass(200)
    refusalOf({ op: 'closeSession', session: 1, key: 1 })
    await node.clock.pass(200)
    assert.equal(burst(), 1)
    await node.clock.pass(11_000)
    assert.equal(burst(), 300)
  })

  it('has room again when clients leave before their sessions are opened', async () => {
    const { node, listener, burst } = await budgeted()
    burst()
    listener.isGone = true
    await node.clock.pass(200)
    assert.notEqual(burst(), 0)
  })

  it('counts a tiny TTL as one second', async () => {
    assert.equal((await budgeted()).burst(100), 30)
  })

  it('has a limited reserve for users with few sessions', async () => {
    const { burst } = await budgeted()
    assert.deepEqual(
      ['greedy', 'ann', 'bob', 'cy'].map((name) => burst(10_000, name)),
      [300, 16, 14, 0],
    )
  })

  it('counts leases, but neither their copies nor adapter sessions', async () => {
    const { node, refusalOf, burst } = await budgeted()
    const adapter = (key: number) =>
      refusalOf({ op: 'openAdapter', key, label: '', principal: { name: '', roles: [] } })
    const grant = (slot: number) =>
      refusalOf({
        op: 'grantLease',
        session: 1,
        key: 1,
        slot,
        seq: 1,
        lease: `${slot}`,
        ttlMs: 1_000,
        label: '',
      })
    adapter(1)
    await node.clock.pass(200)
    grant(1)
    await node.clock.pass(200)
    assert.equal(burst(), 290)
    assert.deepEqual([grant(1), adapter(2), grant(2)?.code], [undefined, undefined, 'BUSY'])
  })
})

it('a renewal counts as late if less than a third of the TTL is left', async () => {
  const { node, context, refusalOf } = await budgeted()
  refusalOf(open(1, 3_000))
  for (const [pauseMs, count] of [
    [1_800, 0],
    [2_200, 1],
  ] as const) {
    await node.clock.pass(pauseMs)
    refusalOf(keepAlive(1, 1))
    assert.equal(context.lateRenewals.count, count)
  }
})
