import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../../src/machine/commands/generated.js'
import { Machine } from '../../../../src/machine/machine.js'
import { SHARE_BATCH_MS } from '../../../../src/replica/proposals/handover.js'
import {
  PROPOSAL_LIMITS,
  Proposals,
  type ProposalsParts,
} from '../../../../src/replica/proposals/proposals.js'
import { testCluster } from '../../../../src/testing/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { acquire, release } from '../../machine/commands.js'

/** Session 1 has just handed the lock to session 2, and session 3 waits. */
function afterHandover() {
  const [machine, clock, batches] = [new Machine(), new FakeClock(), [] as number[]]
  const session = { op: 'openSession', ttlMs: 60_000, label: '', principal: DEFAULT_PRINCIPAL } as const
  machine.apply({ at: 1, commands: [1, 2, 3].flatMap((id) => [{ ...session, key: 100 + id }, acquire(id)]) })
  machine.apply({ at: 2, commands: [release(1, 1)] })
  const replica = {
    machine,
    status: { leader: 1 },
    propose: ({ count }: { count: number }) => batches.push(count),
  }
  const proposals = new Proposals({
    self: 1,
    replica,
    clock,
    firstNumber: 1,
    limits: PROPOSAL_LIMITS,
  } as unknown as ProposalsParts)
  const submit = async (command: Command): Promise<void> => {
    proposals.submit(command, { onReply: () => undefined, isGone: false })
    await clock.pass(0)
  }
  return { clock, batches, submit }
}

describe('an acquire right after a handover', () => {
  const again = acquire(1, { seq: 2 })

  it('shares a batch with the next release', async () => {
    const { batches, submit } = afterHandover()
    await submit(again)
    await submit(release(2, 2))
    assert.deepEqual(batches, [2])
  })

  it('is sent alone if nothing follows', async () => {
    const { clock, batches, submit } = afterHandover()
    await submit(again)
    await clock.pass(SHARE_BATCH_MS)
    assert.deepEqual(batches, [1])
  })

  it('gets its reply in the test kit while time stands still', { timeout: 30_000 }, async () => {
    await using cluster = await testCluster()
    const keepers = await Promise.all([1, 2, 3].map(() => cluster.connect()))
    const held = await keepers[0]!.semaphore('door', { capacity: 1 }).acquire()
    for (const keeper of keepers.slice(1))
      keeper
        .semaphore('door', { capacity: 1 })
        .acquire()
        .catch(() => undefined)
    await cluster.advance('1s')
    await held.release()
    await assert.rejects(keepers[0]!.semaphore('door', { capacity: 2 }).acquire(), { code: 'CONFLICT' })
  })

  it('is sent at once unless it will wait at the end of the queue', async () => {
    const { batches, submit } = afterHandover()
    for (const change of [{ waitMs: 0 }, { names: ['free'] }, { options: { ...again.options, steal: true } }])
      await submit({ ...again, ...change })
    assert.deepEqual(batches, [1, 1, 1])
  })
})
