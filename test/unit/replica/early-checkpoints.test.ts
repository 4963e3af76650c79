import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { HandDrivenNode, open } from './hand-driven.js'

/** Node 1 has another address from now on. */
function moved(host: string): Command {
  return { op: 'setMemberAddresses', node: 1, peer: `${host}:7200`, client: `${host}:7100` }
}

function checkpointIndexes({ checkpoints }: HandDrivenNode): number[] {
  return checkpoints.map(({ index }) => index)
}

describe('an early checkpoint', () => {
  it('contains the addresses of members soon after they were applied, and is written once for several changes', async () => {
    const node = await HandDrivenNode.leading()
    for (const host of ['10.0.0.1', '10.0.0.2', '10.0.0.3']) {
      node.proposals.proposeOnce([moved(host)])
      await node.clock.pass(100)
    }
    assert.deepEqual(checkpointIndexes(node), [])
    await node.clock.pass(1_000)
    assert.deepEqual(checkpointIndexes(node), [node.replica.appliedIndex])
    await node.clock.pass(60_000)
    assert.equal(node.checkpoints.length, 1)
    await node.restart()
    const { client } = node.directory.addressesOf(1)
    assert.equal(client, '10.0.0.3:7100', 'a node that restarts knows it before it applies anything')
  })

  it('contains the members soon after a change', async () => {
    const node = await HandDrivenNode.leading()
    node.replica.reconfigure({ voters: [1], learners: [2] }, () => undefined)
    await node.clock.pass(1_100)
    assert.deepEqual(node.disk.checkpoint?.start.config.learners, [2])
  })

  it('is not written for requests of clients', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(1))
    await node.clock.pass(5_000)
    assert.deepEqual(checkpointIndexes(node), [])
  })
})

describe('a regular checkpoint', () => {
  async function entriesBeforeIt(writeMs: number): Promise<number> {
    const node = await HandDrivenNode.leading({ checkpointBytes: 1_000 })
    node.diskStalled = true
    for (let key = 1; key < 500 && node.checkpoints.length === 0; key++) {
      node.submit(open(key))
      await node.clock.pass(writeMs)
      await node.sync()
    }
    return node.checkpoints[0]!.index
  }

  it('is put off while the disk is slow, but not for ever', async () => {
    const [fast, slow] = [await entriesBeforeIt(20), await entriesBeforeIt(500)]
    assert.ok(slow > 5 * fast && slow < 10 * fast, `${slow} entries instead of ${fast}`)
  })
})

describe('the checkpoint before an orderly stop', () => {
  /** How long the node waits for it. */
  async function stopping(node: HandDrivenNode): Promise<number> {
    const beganMs = node.clock.nowMs()
    let tookMs: number | undefined
    void node.replica.checkpoint().then(() => {
      tookMs = node.clock.nowMs() - beganMs
    })
    await node.clock.pass(5_000)
    assert.ok(tookMs !== undefined)
    return tookMs
  }

  it('contains everything that was applied', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(1), open(2))
    await node.clock.turn()
    const index = node.replica.appliedIndex
    assert.ok((await stopping(node)) < 100)
    assert.deepEqual(checkpointIndexes(node), [index])
    await node.restart()
    assert.equal(node.replica.appliedIndex, index)
    assert.equal(node.machine.sessions.size, 2)
  })

  it('is not written again if nothing was applied since the last one', async () => {
    const node = await HandDrivenNode.leading()
    await stopping(node)
    assert.equal(await stopping(node), 0)
    assert.equal(node.checkpoints.length, 1)
  })

  it('is skipped if the disk takes long: the log contains everything', async () => {
    const node = await HandDrivenNode.leading()
    node.submit(open(1))
    await node.clock.turn()
    node.diskStalled = true
    assert.equal(await stopping(node), 1_000)
  })
})
