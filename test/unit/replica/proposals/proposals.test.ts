import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { decodePayload, encodeCommands } from '../../../../src/replica/payload.js'
import { BATCH_BYTES_MAX } from '../../../../src/replica/ports/proposal-batch.js'
import { PROPOSAL_LIMITS } from '../../../../src/replica/proposals/proposals.js'
import { acquire } from '../../machine/commands.js'
import { HandDrivenNode, heartbeat, keepAlive, open } from '../hand-driven.js'

const OF_THREE = { voters: [1, 2, 3] }
/** One session may have a hundred `bulky` claims waiting. */
const limits = { ...PROPOSAL_LIMITS, heldBytesMax: 64 * 1024 * 1024 }

/** A node 1 that follows node 2. */
async function following(): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.start(OF_THREE)
  await leads(node, 2, 1)
  node.sent.length = 0
  return node
}

async function leads(node: HandDrivenNode, leader: number, term: number): Promise<void> {
  node.hears(leader, heartbeat(term))
  await node.clock.turn()
}

/** As `pass`, with a leader that sends heartbeats. */
async function passUnder(node: HandDrivenNode, leader: number, term: number, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 50) {
    node.hears(leader, heartbeat(term))
    await node.clock.pass(50)
  }
}

/** A claim on as many names as one command may have, and so about as large. */
function bulky(session: number, key: number, slot: number): Command {
  const names = Array.from({ length: 64 }, (_, k) => `${slot}/${k}/`.padEnd(500, 'x'))
  return acquire(session, { key, slot, names, waitMs: 0 })
}

describe('proposals: from a request to its reply', () => {
  it('puts the commands of one turn into one batch, and gives each request its own reply', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(7))
    await node.clock.turn()
    const replies = node.submit(keepAlive(1, 7), keepAlive(1, 8), keepAlive(2, 7))
    await node.clock.turn()
    assert.deepEqual(
      replies.map((reply) => (reply.kind === 'refused' ? reply.code : reply.kind)),
      ['renewed', 'SESSION_FOREIGN', 'SESSION_UNKNOWN'],
    )
    assert.deepEqual(
      node.logged.map(({ firsts }) => firsts),
      [[1], [2]],
    )
  })

  it('weighs a command that ends a claim by the names of the claim, even if that was acquired right before', async () => {
    const node = await HandDrivenNode.leading({ limits })
    node.submit(open(7))
    await node.clock.turn()
    const slots = Array.from({ length: 80 }, (_, slot) => slot)
    const cancels = slots.map((slot): Command => ({ op: 'cancel', session: 1, key: 7, slot, seq: 1 }))
    node.submit(...slots.map((slot) => bulky(1, 7, slot)), ...cancels)
    await node.clock.pass(1_000)
    const firsts = node.logged.flatMap((entry) => entry.firsts)
    const counts = firsts.map((first, k) => (firsts[k + 1] ?? 2 + 2 * slots.length) - first)
    assert.equal(firsts.at(-1)! + counts.at(-1)!, 2 + 2 * slots.length)
    assert.ok(Math.max(...counts) <= 10, `batches of ${counts.join(', ')} commands`)
  })

  it('sends each cancel of a claim that this node does not know yet in a batch of its own', async () => {
    const node = await following()
    node.submit(...[0, 1, 2].map((slot): Command => ({ op: 'cancel', session: 1, key: 7, slot, seq: 1 })))
    await node.clock.turn()
    assert.deepEqual(
      node.takeForwarded().map(({ count }) => count),
      [1, 1, 1],
    )
  })

  it('sends 1 MiB a second while a checkpoint is overdue, but renewals at once', async () => {
    const node = await HandDrivenNode.leading({ checkpointBytes: 4_096, limits })
    let endCheckpoint = (): void => undefined
    const stalled = new Promise<void>((resolve) => {
      endCheckpoint = resolve
    })
    node.onCheckpoint = () => stalled
    node.submit(open(7))
    await node.clock.turn()
    const commands = (first: number) => Array.from({ length: 100 }, (_, k) => bulky(1, 7, first + k))
    node.submit(...commands(0).slice(0, 20))
    await node.clock.pass(500)
    const replies = node.submit(...commands(100))
    await node.clock.pass(500)
    assert.ok(replies.length >= 10 && replies.length <= 17, `${replies.length} commands of 32 KB`)
    const renewed = node.submit(keepAlive(1, 7))
    await node.clock.turn()
    assert.equal(renewed[0]?.kind, 'renewed')
    endCheckpoint()
    await node.clock.pass(4_000)
    assert.equal(replies.length, 100)
  })

  it('continues the numbers from batch to batch', async () => {
    const node = await following()
    node.submit(open(7), open(8))
    await node.clock.turn()
    node.submit(open(9))
    await node.clock.turn()
    assert.deepEqual(node.takeForwarded(), [
      { to: 2, first: 1, count: 2 },
      { to: 2, first: 3, count: 1 },
    ])
  })

  it('keeps commands while there is no leader, and sends them to the first one, oldest first', async () => {
    const node = await HandDrivenNode.start(OF_THREE)
    node.submit(open(7))
    await node.clock.turn()
    node.submit(open(8))
    await node.clock.turn()
    assert.deepEqual(node.takeForwarded(), [])
    await leads(node, 3, 1)
    assert.deepEqual(
      node.takeForwarded().map(({ to, first }) => `${first} to ${to}`),
      ['1 to 3', '2 to 3'],
    )
  })

  it('sends batches without replies to the next leader', async () => {
    const node = await following()
    node.submit(open(7))
    await node.clock.turn()
    await leads(node, 3, 2)
    assert.deepEqual(
      node.takeForwarded().map(({ to, first }) => `${first} to ${to}`),
      ['1 to 2', '1 to 3'],
    )
  })

  it('neither forwards nor repeats a command that is only for the log of this leader', async () => {
    const node = await following()
    node.proposals.proposeOnce([{ op: 'raiseFeatureLevel', level: 1 }])
    await node.clock.turn()
    await leads(node, 3, 2)
    await passUnder(node, 3, 2, 3_000)
    assert.deepEqual(node.takeForwarded(), [])
    const leader = await HandDrivenNode.leading()
    leader.proposals.proposeOnce([{ op: 'raiseFeatureLevel', level: 1 }])
    await leader.clock.turn()
    assert.equal(leader.logged.length, 1)
    await leads(leader, 2, 9)
    assert.deepEqual(leader.takeForwarded(), [])
  })

  it('repeats batches when the stream to the leader is open again, but not when that to another peer is', async () => {
    const node = await following()
    node.submit(open(7))
    await node.clock.turn()
    node.takeForwarded()
    node.proposals.onConnected(3)
    assert.deepEqual(node.takeForwarded(), [])
    node.proposals.onConnected(2)
    assert.deepEqual(node.takeForwarded(), [{ to: 2, first: 1, count: 1 }])
  })

  it('adds a batch to the log of a new leader once, although there are two events: it leads, and it serves', async () => {
    const node = await HandDrivenNode.start()
    const replies = node.submit(open(7))
    await node.clock.pass(100)
    assert.equal(replies.length, 1)
    assert.deepEqual(
      node.logged.map(({ firsts }) => firsts),
      [[1]],
    )
  })

  it('repeats lost batches, more and more rarely: copies do not help a slow log', async () => {
    const node = await following()
    node.submit(open(7))
    await passUnder(node, 2, 1, 2_000)
    assert(node.takeForwarded().length >= 2, 'repeated within two seconds')
    await passUnder(node, 2, 1, 58_000)
    const copies = node.takeForwarded().length
    assert(copies >= 2 && copies <= 8, `${copies} copies within the next 58 s`)
  })

  it('does not repeat commands of clients that have left', async () => {
    const node = await following()
    const leaver = { isGone: false, onReply: () => assert.fail('the client has left') }
    node.proposals.submit(open(7), leaver)
    await node.clock.turn()
    node.takeForwarded()
    leaver.isGone = true
    await passUnder(node, 2, 1, 5_000)
    assert.deepEqual(node.takeForwarded(), [])
  })

  it('settles a batch that is twice in the log once, by the first copy', async () => {
    const node = await HandDrivenNode.leading()
    const batch = { origin: 1, first: 1, count: 1, commands: encodeCommands([open(7)]) }
    const replies = node.submit(open(7))
    node.proposals.onForwarded(batch)
    node.proposals.onForwarded(batch)
    await node.clock.turn()
    assert.deepEqual(replies, [{ kind: 'opened', session: 1, ttlMs: 10_000 }])
    assert.deepEqual(
      node.logged.map(({ firsts }) => firsts),
      [[1, 1, 1]],
    )
  })

  it("does not take another node's batch, or an earlier process's, for its own", async () => {
    const node = await HandDrivenNode.leading({ random: () => 999 / 2 ** 52 })
    const commands = encodeCommands([keepAlive(99, 99)])
    node.proposals.onForwarded({ origin: 2, first: 1_000, count: 1, commands })
    node.proposals.onForwarded({ origin: 1, first: 1, count: 1, commands })
    const replies = node.submit(open(7))
    await node.clock.turn()
    assert.deepEqual(
      replies.map(({ kind }) => kind),
      ['opened'],
    )
  })

  it('divides the commands of one turn into batches that fit an entry: one too large for a peer would stop the log', async () => {
    const node = await HandDrivenNode.leading({ limits })
    node.submit(open(7))
    await node.clock.turn()
    const claims = Array.from({ length: 100 }, (_, slot) => bulky(1, 7, slot))
    const answers = claims.map((claim) => node.submit(claim))
    await node.clock.turn()
    const largest = Math.max(...node.disk.entries.map(({ payload }) => payload.length))
    assert(largest < 2 * 1024 * 1024, `an entry of ${largest} bytes`)
    const batches = node.disk.entries.flatMap(({ payload }) =>
      payload.length === 0 ? [] : decodePayload(payload).batches,
    )
    assert(batches.length > 1 && batches.every(({ commands }) => commands.length <= BATCH_BYTES_MAX))
    assert.deepEqual(
      answers.map(([reply, ...more]) => more.length === 0 && reply?.kind === 'granted' && reply.token),
      claims.map(({ names }) => node.replica.machine.name(names[0]).holders[0].token),
      'each request gets its own reply',
    )
  })

  it('accepts nothing and leaves no timer when it has stopped', async () => {
    const node = await following()
    node.submit(open(7))
    node.proposals.stop()
    node.replica.stop()
    node.reserves.stop()
    assert.equal(node.proposals.submit(open(8), { isGone: false, onReply: () => undefined }), false)
    await node.clock.pass(20)
    assert.equal(node.clock.timers, 0)
  })
})
