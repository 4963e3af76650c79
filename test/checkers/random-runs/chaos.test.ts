import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { CommandReply } from '../../../src/machine/commands/command.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { acquire, open, release } from '../../unit/machine/commands.js'
import { portrait } from '../../unit/machine/portrait.js'
import { HandDrivenCluster } from '../../unit/replica/hand-driven-cluster.js'

/** A fault of the cluster of three, while its clients continue. */
const fault = fc.record({
  node: fc.integer({ min: 1, max: 3 }),
  what: fc.constantFrom('crash', 'isolate', 'heal', 'stall', 'hand over', 'lose', 'double', 'nothing'),
  survives: fc.constantFrom(0, 0.9),
  requests: fc.integer({ min: 1, max: 120 }),
  ms: fc.integer({ min: 1, max: 900 }),
})

const TTL_MS = 3_600_000

class Chaos {
  readonly replies: (readonly CommandReply[])[] = []
  #slot = 0

  constructor(readonly cluster: HandDrivenCluster) {}

  /** Acquires locks, each in its own slot, at any running node. Every third is released at once. */
  ask(requests: number): void {
    const living = this.cluster.nodes.filter(({ isAlive }) => isAlive)
    for (let k = 0; k < requests; k++) {
      const slot = ++this.#slot
      const node = living[slot % living.length]
      if (node === undefined) return
      const request = { slot: 3 * slot, names: [`name ${slot % 50}`], label: 'x'.repeat(slot % 200) }
      this.replies.push(node.submit(slot % 3 === 0 ? release(1, 1, { slot: 3 * slot }) : acquire(1, request)))
    }
  }

  async apply({
    node: id,
    what,
    survives,
    requests,
    ms,
  }: typeof fault extends fc.Arbitrary<infer T> ? T : never) {
    const { cluster } = this
    const node = cluster.node(id)
    let count = 0
    cluster.copies = (item) => {
      if (what === 'lose') return (++count * 0.618_034) % 1 < 0.2 ? 0 : 1
      return what === 'double' && item.kind !== 'forward' ? 2 : 1
    }
    if (what === 'isolate') cluster.isolate(id)
    if (what === 'heal') cluster.heal()
    if (what === 'stall') node.diskStalled = true
    if (what === 'hand over' && node.isAlive) void node.replica.transferLeadership()
    this.ask(requests)
    await cluster.clock.pass(ms)
    node.survives = survives
    if (what === 'crash') await node.restart()
    node.diskStalled = false
    await node.sync()
  }
}

describe('three nodes with small checkpoints, after random faults (faults 19 to 23, 54),', () => {
  it('have the same machine, all run, and each request of a running process has one reply', async () => {
    const property = fc.property(fc.array(fault, { minLength: 3, maxLength: 25 }), async (faults) => {
      const cluster = await HandDrivenCluster.start(3, { checkpointBytes: 2_000 })
      const leader = await cluster.leader()
      leader.submit(open(101, TTL_MS))
      await cluster.agree()
      const chaos = new Chaos(cluster)
      for (const each of faults) await chaos.apply(each)
      cluster.copies = () => 1
      cluster.heal()
      await cluster.leader()
      await cluster.agree()
      await cluster.clock.pass(10_000)
      await cluster.agree()
      const [first, ...others] = cluster.nodes.map(({ machine }) => portrait(machine))
      for (const other of others) assert.deepEqual(other, first)
      for (const { fatal } of cluster.nodes) assert.deepEqual(fatal, [])
      if (!faults.some(({ what }) => what === 'crash')) {
        for (const replies of chaos.replies) assert.equal(replies.length, 1)
      }
    })
    await fc.assert(property, { numRuns: effort(12, 60) })
  })
})
