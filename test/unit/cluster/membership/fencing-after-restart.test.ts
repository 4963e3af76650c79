import assert from 'node:assert/strict'
import { it } from 'node:test'
import { FencedOffError } from '../../../../src/cluster/membership/fencing.js'
import { HandDrivenNode } from '../../replica/hand-driven.js'

it('a node that has just started ignores a report of another disk if its log has the present one, but not one of an earlier copy (faults 17, 26)', async () => {
  const node = await HandDrivenNode.start({ isFounder: true })
  const { disk } = node.disk.facts
  await node.clock.pass(50)
  assert.equal(node.machine.disks.all.get(1), disk, 'it has registered its disk')

  await node.restart()
  assert.equal(node.machine.disks.all.size, 0, 'its machine has not applied that again')
  node.fencing.onReported(2, 'you are on another disk', 'other_disk')
  await node.clock.turn()
  assert.deepEqual([node.fencing.reason, node.fatal], ['', []])
  node.fencing.onReported(2, 'you had more on this one', 'earlier_copy')
  assert.equal(node.fencing.reason, 'you had more on this one')
  await node.clock.turn()
  const [error] = node.fatal
  assert(error instanceof FencedOffError)
  assert.match(error.message, /the disk of this node is an earlier copy.*you had more on this one/)

  node.crash()
  node.disk.facts = { ...node.disk.facts, disk: disk + 1, fenceReports: [] }
  await node.boot()
  assert.match(node.fencing.reason, /another disk/, 'according to its log, committed or not')
})
