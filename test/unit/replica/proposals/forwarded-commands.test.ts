import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { FEATURE_LEVEL } from '../../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../../src/machine/commands/command.js'
import { commandsOf, encodeCommands } from '../../../../src/replica/payload.js'
import { acquire, cancel, close, keepAlive, open, release } from '../../machine/commands.js'
import { HandDrivenNode, heartbeat } from '../hand-driven.js'

const PEER = 2
const request = { session: 1, key: 101, slot: 0, seq: 1 }
const onName = { ...request, name: 'door', note: '' }

/** Commands that a node may forward: those of its clients, and those about itself. */
const ALLOWED: readonly Command[] = [
  open(101),
  keepAlive(1),
  close(1),
  acquire(1),
  release(1, 1),
  cancel(1),
  { op: 'update', ...request, token: 1, data: '' },
  { op: 'downgrade', ...request, token: 1 },
  { op: 'forceRelease', ...onName, token: 0 },
  { op: 'requestRelease', ...onName, token: 0 },
  { op: 'suspend', ...onName, forMs: undefined },
  { op: 'resume', ...onName },
  { op: 'registerDisk', node: PEER, disk: 77 },
  { op: 'unknown' },
]

/** Commands that would remove members, lock out versions, or fence off a node. */
const FORBIDDEN: readonly Command[] = [
  { op: 'setMemberAddresses', node: 9, peer: 'evil:1', client: 'evil:2' },
  { op: 'forgetMember', node: 1 },
  { op: 'raiseFeatureLevel', level: FEATURE_LEVEL + 1 },
  { op: 'foundCluster', foundingId: 5, wallMs: 5, tokensFromClock: false },
  { op: 'registerDisk', node: 1, disk: 66 },
  { op: 'registerDisk', node: 3, disk: 66 },
]

function batchOf(first: number, ...commands: Command[]) {
  return { origin: PEER, first, count: commands.length, commands: encodeCommands(commands) }
}

describe('a command that a peer forwards', () => {
  for (const command of ALLOWED) {
    it(`may be ${command.op}`, () => {
      const [{ op }] = commandsOf([batchOf(1, command)], FEATURE_LEVEL) as [Command]
      assert.equal(op, command.op)
    })
  }

  for (const command of FORBIDDEN) {
    const of = 'node' in command ? ` of node ${command.node}` : ''
    it(`must not be ${command.op}${of}: it is ignored, and operators are warned about the sender`, async () => {
      const node = await HandDrivenNode.leading()
      const figures = () => [
        node.machine.members.all,
        [...node.machine.disks.all],
        node.machine.level,
        node.machine.founding.id,
      ]
      const before = figures()
      node.receives(PEER, { kind: 'forward', batch: batchOf(1, open(7), command, command, open(8)) })
      await node.clock.turn()
      assert.deepEqual(figures(), before)
      assert.deepEqual(node.forbidden, [{ origin: PEER, op: command.op }])
      assert.equal(node.machine.sessions.size, 2, 'the commands before and after it are performed')
    })
  }

  it('must not be a registration among other commands, which is not found before it is applied', () => {
    const batch = batchOf(1, { op: 'registerDisk', node: PEER, disk: 77 }, keepAlive(1))
    assert.deepEqual(
      commandsOf([batch], FEATURE_LEVEL).map(({ op }) => op),
      ['unknown', 'keepAlive'],
    )
  })

  it('must not register the disk of another node, even in a batch of its own', () => {
    const batch = batchOf(1, { op: 'registerDisk', node: 3, disk: 77 })
    assert.deepEqual(commandsOf([batch], FEATURE_LEVEL), [{ op: 'unknown' }])
  })
})

describe("a leader's own command", () => {
  it('counts', async () => {
    const node = await HandDrivenNode.leading()
    const replies: string[] = []
    const listener = { isGone: false, onReply: ({ kind }: { kind: string }) => void replies.push(kind) }
    node.proposals.proposeAsLeader(
      { op: 'setMemberAddresses', node: 9, peer: 'a:1', client: 'a:2' },
      listener,
    )
    node.proposals.proposeAsLeader({ op: 'forgetMember', node: 9 }, listener)
    await node.clock.turn()
    assert.deepEqual(replies, ['accepted', 'accepted'])
    assert.deepEqual(node.forbidden, [])
  })

  it('is proposed once, however long its machine takes: a copy would be applied after its later commands', async () => {
    const node = await HandDrivenNode.leading({ applyBudget: { ms: 10, commands: 1 } })
    const listener = { isGone: false, onReply: () => undefined }
    node.onApplied = () => node.clock.stall(45)
    const commands = encodeCommands([])
    for (let k = 0; k < 60; k++)
      node.replica.propose({ origin: 2, first: 1 + 1_024 * k, count: 1_024, commands })
    await node.clock.pass(20)
    node.proposals.proposeAsLeader({ op: 'forgetMember', node: 9 }, listener)
    await node.clock.pass(5_000)
    const own = node.batches.filter(({ first }) => first < 0)
    assert.equal(own.length, 1)
  })

  it('is forgotten with its leadership, and never forwarded to the next leader', async () => {
    const node = await HandDrivenNode.leading()
    node.diskStalled = true
    const listener = { isGone: false, onReply: () => assert.fail('it does not lead') }
    node.proposals.proposeAsLeader({ op: 'forgetMember', node: 9 }, listener)
    node.hears(2, heartbeat(9))
    await node.clock.pass(3_000)
    assert.deepEqual(node.takeForwarded(), [])
  })
})
