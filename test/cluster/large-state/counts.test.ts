// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { CallCounter } from '../../../scripts/measure/bench/calls/call-counter.js'
import { ownLocks } from '../../../scripts/measure/bench/load.js'
import { encodeItems } from '../../../src/cluster/transport/codec.js'
import { AttachedStream } from '../../../src/service/stream/attached-stream.js'
import { Outgoing } from '../../../src/service/stream/outgoing.js'
import { testCluster } from '../../../src/testing/index.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { SimulatedTransport } from '../../../src/testing/simulated/simulated-transport.js'
import { allocatedBytes } from '../../support/heap-bytes.js'
import { observe } from './observe.js'

// The optimizing compilers remove allocations, at moments that depend on the machine.
setFlagsFromString('--max-optimized-bytecode-size=0')
setFlagsFromString('--no-maglev')

const NOTHING = {
  clientFrames: 0,
  clientBytes: 0,
  peerMessages: 0,
  peerBytes: 0,
  diskSyncs: 0,
  allocatedKiB: 0,
  calls: 0,
}
type CycleCost = typeof NOTHING

/** Of one acquire and release, for the client and three nodes together. A change that costs more has to raise these. */
const BUDGETS: readonly (readonly [workers: number, rounds: number, budget: CycleCost])[] = [
  [
    1,
    200,
    {
      clientFrames: 4.1,
      clientBytes: 55,
      peerMessages: 8.5,
      peerBytes: 350,
      diskSyncs: 6.1,
      allocatedKiB: 440,
      calls: 6_650,
    },
  ],
  [
    256,
    8,
    {
      clientFrames: 0.4,
      clientBytes: 55,
      peerMessages: 2.1,
      peerBytes: 145,
      diskSyncs: 1.2,
      allocatedKiB: 112,
      calls: 2_400,
    },
  ],
]

let counted = { ...NOTHING }

function countFrame(frame: Uint8Array | undefined): undefined {
  if (frame === undefined) return
  counted.clientFrames++
  counted.clientBytes += frame.length
}

observe(AttachedStream.prototype, 'receive', countFrame)
observe(Outgoing.prototype, 'nextFrame', () => countFrame)
observe(MemoryDisk.prototype, 'synced', () => void counted.diskSyncs++)
observe(SimulatedTransport.prototype, 'send', (_, item) => {
  counted.peerMessages++
  counted.peerBytes += encodeItems([item]).length
})

/** The functions of Node.js differ between its versions, and the others belong to this test and its simulated world. */
const UNCOUNTED = ['Node.js', 'other', 'scripts', 'test', 'testing']
const counter = await CallCounter.start()

async function callsOf(run: () => Promise<void>): Promise<number> {
  await counter.take()
  await run()
  const functions = (await counter.take()).filter(({ folder }) => !UNCOUNTED.includes(folder))
  return functions.reduce((sum, { calls }) => sum + calls, 0)
}

/**
 * In virtual time, so the speed of the machine has no effect. A simulated node takes only sixteen requests in each turn, so its
 * batches are smaller than those of a server.
 */
describe('the cost of a cycle', () => {
  for (const [workers, rounds, budget] of BUDGETS) {
    it(`is within its budget with ${workers} at a time`, async (t) => {
      await using cluster = await testCluster()
      const cycleOf = ownLocks([await cluster.connect()])
      const cycles = Array.from({ length: workers }, (_, worker) => cycleOf(worker))
      const run = async (): Promise<void> => {
        for (let round = 0; round < rounds; round++) await Promise.all(cycles.map((cycle) => cycle()))
      }
      // The client moves to the leader, and all functions are compiled.
      await cluster.advance('1s')
      await run()
      const calls = await callsOf(run)
      counted = { ...NOTHING, calls }
      counted.allocatedKiB = (await allocatedBytes(run)) / 1024
      for (const figure of Object.keys(budget) as (keyof CycleCost)[]) {
        const cost = counted[figure] / (workers * rounds)
        t.diagnostic(`${figure}: ${cost.toPrecision(3)}`)
        assert.ok(cost > 0 && cost <= budget[figure], `${figure} is ${cost}; the budget is ${budget[figure]}`)
      }
    })
  }
})
