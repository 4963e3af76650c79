import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, Release } from '../../../src/machine/commands/command.js'
import { submit } from '../../../src/service/admission/submit.js'
import type { FinalReply } from '../../../src/service/messages/operations.js'
import { PendingRequest } from '../../../src/service/requests/pending-request.js'
import { acquire as claim, options, release } from '../machine/commands.js'
import { HandDrivenNode, keepAlive, open, RESERVE_BYTES } from '../replica/hand-driven.js'

const NOTICED_MS = 1_500

function acquire(session: number, slot: number): Command {
  return claim(session, { key: session, slot, names: ['a'] })
}

/** Submits a command at a front end. The result gets the replies. */
function ask(node: HandDrivenNode, command: Command): (string | undefined)[] {
  const answers: (string | undefined)[] = []
  const asked = new PendingRequest(node.attachments, {
    isGone: false,
    onQueued: () => undefined,
    onReply: (_: PendingRequest, final: FinalReply) => void answers.push(final.kind),
  })
  const refusal = submit(node.servedClients.context, command, asked)
  if (refusal !== undefined) answers.push(refusal.code)
  return answers
}

it('when memory begins to run low, a session with many slots is refused before the others, but can release', async () => {
  const node = await HandDrivenNode.leading()
  const releaseOf = (token: number, slot: number): Command => release(1, token, { key: 1, slot })
  node.submit(
    open(1),
    open(2),
    acquire(1, 0),
    ...Array.from({ length: 1_023 }, (_, k) => releaseOf(99, 1 + k)),
  )
  await node.clock.pass(100)
  node.freeHeapBytes = RESERVE_BYTES
  await node.clock.pass(NOTICED_MS)
  const again = { ...acquire(1, 5), seq: 2 } as Command
  const failing = release(1, 1, { key: 1, slot: 2_002, successor: 99 })
  const commands = [releaseOf(99, 2_000), failing, again, releaseOf(1, 2_001), acquire(2, 0)]
  const answers = commands.map((command) => ask(node, command))
  await node.clock.pass(100)
  assert.deepEqual(answers, [['BUSY'], ['BUSY'], ['BUSY'], ['released'], ['granted']])
})

it('an operator session is opened without any memory left, and intervenes in names that are in use', async () => {
  const node = await HandDrivenNode.leading()
  node.submit(open(1), acquire(1, 0))
  await node.clock.pass(100)
  node.freeHeapBytes = 0
  await node.clock.pass(NOTICED_MS)
  assert.deepEqual(ask(node, open(2)), ['BUSY'])
  const opened = ask(node, { ...open(2), op: 'openOperator' })
  await node.clock.pass(100)
  const answers = [
    { op: 'suspend', name: 'unused' },
    { op: 'suspend', slot: 1 },
    ...['requestRelease', 'suspend', 'forceRelease', 'resize', 'resume'].map((op) => ({ op })),
  ].map((each, k) =>
    ask(node, {
      session: 2,
      key: 2,
      slot: 0,
      seq: 1 + k,
      name: 'a',
      token: 0,
      note: '',
      capacity: 2,
      unset: false,
      ...each,
    }),
  )
  await node.clock.pass(100)
  assert.deepEqual([opened, ...answers].flat(), ['opened', 'BUSY', 'refused', ...Array(5).fill('done')])
})

describe('while the disks are low on space (fault 29)', () => {
  it('requests that are in the log already are taken, so that a client that moves here gets its grant', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(1), open(2), acquire(1, 0), acquire(2, 0))
    await node.clock.pass(100)
    node.freeBytes = RESERVE_BYTES - 1
    await node.clock.pass(NOTICED_MS)
    assert.deepEqual(ask(node, open(3)), ['BUSY'])
    assert.deepEqual(ask(node, acquire(2, 1)), ['BUSY'])
    assert.deepEqual(ask(node, { ...acquire(2, 0), seq: 2 } as Command), ['BUSY'])

    const opened = ask(node, open(2))
    const holder = ask(node, acquire(1, 0))
    const waiter = ask(node, acquire(2, 0))
    await node.clock.pass(100)
    assert.deepEqual([opened, holder, waiter], [['opened'], ['granted'], []])
    const released = ask(node, release(1, 1, { key: 1, slot: 1, seq: 1 }))
    await node.clock.pass(100)
    assert.deepEqual([released, waiter], [['released'], ['granted']])
  })

  it('requests that only fill new slots are refused, and those that end claims are not', async () => {
    const node = await HandDrivenNode.leading()
    const cancel = (slot: number): Command => ({ op: 'cancel', session: 1, key: 1, slot, seq: 1 })
    node.submit(open(1), acquire(1, 0), ...Array.from({ length: 66 }, (_, k) => cancel(1 + k)))
    await node.clock.pass(100)
    node.freeBytes = RESERVE_BYTES - 1
    await node.clock.pass(NOTICED_MS)
    assert.deepEqual(ask(node, cancel(100)), ['BUSY'])
    assert.deepEqual(
      ask(node, { op: 'update', session: 1, key: 1, slot: 2, seq: 2, token: 1, data: 'more' }),
      ['BUSY'],
    )
    const suspend = {
      op: 'suspend',
      session: 1,
      key: 1,
      slot: 2,
      seq: 2,
      note: '',
      forMs: undefined,
    }
    for (const name of ['new', 'a']) assert.deepEqual(ask(node, { ...suspend, name } as Command), ['BUSY'])
    const released = ask(node, release(1, 1, { key: 1, slot: 2, seq: 2 }))
    await node.clock.pass(100)
    assert.deepEqual(released, ['released'])
  })

  it('a release is refused only if its cooldowns are larger than its claim, and never for its result', async () => {
    const node = await HandDrivenNode.leading()
    const names = Array.from({ length: 20 }, (_, k) => `name/${k}`)
    const work = options({ fingerprint: 'v1' })
    node.submit(
      open(1),
      ...[0, 1, 2].map((slot) => claim(1, { key: 1, slot, names: [`lock/${slot}`], options: work })),
      claim(1, { key: 1, slot: 3, names }),
    )
    await node.clock.pass(100)
    node.freeBytes = RESERVE_BYTES - 1
    await node.clock.pass(NOTICED_MS)
    const give = (token: number, rest: Partial<Release>): (string | undefined)[] =>
      ask(node, release(1, token, { key: 1, slot: token, seq: 2, ...rest }))
    const result = (length: number) => ({ result: 'x'.repeat(length), resultTtlMs: 60_000 })
    assert.deepEqual(give(4, { cooldownMs: 60_000 }), ['BUSY'])
    const replies = [
      give(1, { result: result(1_000) }),
      give(2, { cooldownMs: 60_000 }),
      give(3, {}),
      give(4, {}),
    ]
    await node.clock.pass(100)
    assert.deepEqual(replies.flat(), Array(4).fill('released'))
  })

  it('the cooldown of a release counts with the name of its user, unless the claim has counted it already', async () => {
    const node = await HandDrivenNode.leading()
    const principal = { name: 'u'.repeat(256), roles: [] }
    node.submit(
      { op: 'openSession', key: 1, ttlMs: 60_000, label: '', principal },
      acquire(1, 0),
      claim(1, { key: 1, slot: 2, names: ['b'], options: options({ lockDelayMs: 1 }) }),
    )
    await node.clock.pass(100)
    node.freeBytes = RESERVE_BYTES - 1
    await node.clock.pass(NOTICED_MS)
    assert.deepEqual(ask(node, release(1, 1, { key: 1, cooldownMs: 60_000 })), ['BUSY'])
    const replies = ask(node, release(1, 2, { key: 1, cooldownMs: 60_000 }))
    await node.clock.pass(100)
    assert.deepEqual(replies, ['released'])
  })
})

describe('while memory is near its reserve', () => {
  it('only sessions with many claims get no new ones, and all others once the reserve is reached', async () => {
    const node = await HandDrivenNode.leading()
    const lock = (session: number, slot: number): Command =>
      claim(session, { key: session, slot, names: [`${session}/${slot}`] })
    node.submit(open(1), open(2), ...Array.from({ length: 100 }, (_, slot) => lock(1, slot)))
    node.freeHeapBytes = RESERVE_BYTES + 1
    await node.clock.pass(NOTICED_MS)
    const replies = [lock(1, 100), lock(1, 99), lock(2, 0), open(3)].map((command) => ask(node, command))
    await node.clock.pass(100)
    assert.deepEqual(replies.flat(), ['BUSY', 'granted', 'granted', 'opened'])
    node.freeHeapBytes = RESERVE_BYTES - 1
    await node.clock.pass(NOTICED_MS)
    assert.deepEqual(ask(node, lock(2, 1)), ['BUSY'])
  })
})

describe('when a node has used up half of its reserve of memory', () => {
  it('it refuses copies of waiting requests and new slots, but not renewals or releases in known slots', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(1), open(2), acquire(1, 0), acquire(2, 0))
    node.freeHeapBytes = RESERVE_BYTES / 2 - 1
    await node.clock.pass(NOTICED_MS)
    assert.deepEqual(ask(node, acquire(2, 0)), ['BUSY'])
    assert.deepEqual(ask(node, { op: 'cancel', session: 1, key: 1, slot: 1, seq: 1 }), ['BUSY'])
    const replies = [keepAlive(1, 1), release(1, 1, { key: 1, slot: 0, seq: 2 })].map((each) =>
      ask(node, each),
    )
    await node.clock.pass(100)
    const granted = ask(node, acquire(2, 0))
    await node.clock.pass(100)
    assert.deepEqual([...replies, granted].flat(), ['renewed', 'released', 'granted'])
  })

  it('it refuses requests in known slots that may leave a long refusal there, but not their copies or cancels', async () => {
    const node = await HandDrivenNode.leading()
    const failing = (seq: number): Command => release(1, 99, { key: 1, slot: 0, seq, successor: 99 })
    node.submit(open(1), failing(1))
    node.freeHeapBytes = RESERVE_BYTES / 2 - 1
    await node.clock.pass(NOTICED_MS)
    const cancel = { op: 'cancel', session: 1, key: 1, slot: 0, seq: 2 } as const
    const replies = [failing(1), failing(2), cancel].map((each) => ask(node, each))
    await node.clock.pass(100)
    assert.deepEqual(replies.flat(), ['refused', 'BUSY', 'cancelled'])
  })

  it('it answers the release of a claim that is gone, unless the claim was lost by force', async () => {
    const node = await HandDrivenNode.leading()
    const lock = (slot: number): Command => claim(1, { key: 1, slot, names: [`lock/${slot}`] })
    const releaseOf = (token: number, seq: number): Command => release(1, token, { key: 1, slot: token, seq })
    const by = { session: 2, key: 2, slot: 0, seq: 1 }
    const force: Command = { op: 'forceRelease', ...by, name: 'lock/2', token: 0, note: 'why' }
    node.submit(open(1), open(2), lock(1), lock(2), releaseOf(1, 2), force)
    node.freeHeapBytes = RESERVE_BYTES / 2 - 1
    await node.clock.pass(NOTICED_MS)
    const replies = [releaseOf(1, 3), releaseOf(2, 2)].map((each) => ask(node, each))
    await node.clock.pass(100)
    assert.deepEqual(replies, [['refused'], ['BUSY']])
  })
})
