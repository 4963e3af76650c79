import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { pack } from 'msgpackr'
import { HandDrivenNode, heartbeat } from './hand-driven.js'

describe('a peer that breaks the protocol (fault 60)', () => {
  it('has its stream closed, and the node continues', async () => {
    const node = await HandDrivenNode.start({ voters: [1, 2, 3] })
    await node.clock.pass(700)
    await node.agree()
    const { term, role } = node.replica.status
    assert.equal(role, 'leader')
    node.hears(3, heartbeat(term))
    await node.clock.turn()
    assert.deepEqual(node.closed, [{ peer: 3, reason: `it claims to lead in term ${term}, but node 1 does` }])
    assert.deepEqual([node.replica.status.role, node.fatal], ['leader', []])
  })

  const COMMANDS = new Uint8Array([0x90])
  const unusable: [what: string, payload: readonly unknown[], reason: RegExp][] = [
    ['of a later format', [2, 5], /log entry of format 2; this version reads format 1: upgrade this node/],
    ['without a format', [], /log entry of format unknown/],
    ['without a time', [1], /the time of a log entry is undefined/],
    ['whose time is not a number of milliseconds', [1, 1.5], /the time of a log entry is 1.5/],
    ['whose time is before all others', [1, -1], /the time of a log entry is -1/],
    ['with a part of a batch', [1, 5, 2, 1], /a log entry has a batch that cannot be read/],
    ['with half a command', [1, 5, 2, 1, 1.5, COMMANDS], /a log entry has a batch that cannot be read/],
    [
      'with fewer commands than none',
      [1, 5, 2, 1, -1, COMMANDS],
      /a log entry has a batch that cannot be read/,
    ],
    ['with endless commands', [1, 5, 2, 1, 1e6, COMMANDS], /a log entry has a batch that cannot be read/],
  ]
  for (const [what, fields, reason] of unusable) {
    it(`cannot add an entry to the log that no node could apply: one ${what}`, async () => {
      const node = await HandDrivenNode.start({ voters: [1, 2, 3] })
      const entry = { index: 1, term: 1, payload: new Uint8Array(pack(fields)) }
      node.hears(2, { ...heartbeat(1), entries: [entry] })
      await node.clock.turn()
      assert.equal(node.closed.length, 1)
      assert.match(node.closed[0]!.reason, reason)
      assert.deepEqual([node.closed[0]!.peer, node.logged, node.fatal], [2, [], []])
    })
  }

  it('cannot offer a snapshot without voters', async () => {
    const node = await HandDrivenNode.start({ voters: [1, 2, 3] })
    node.hears(2, heartbeat(1))
    const config = { voters: [], outgoing: [], learners: [] }
    node.replica.onSnapshotItem(2, { kind: 'snapshot_offer', start: { index: 9, term: 1, config } })
    await node.clock.turn()
    assert.deepEqual(node.closed, [{ peer: 2, reason: 'it offered a snapshot with invalid members' }])
    assert.deepEqual(node.fatal, [])
  })
})
