import assert from 'node:assert/strict'
import { it } from 'node:test'
import { CallPacer } from '../../src/gateway/grpc/call-pacer.js'
import { NODE_LIMITS } from '../../src/protocol/node-limits.js'

it('begins a burst of gRPC calls over many turns, and the call of another connection in the next one', () => {
  const turns = []
  const pacer = new CallPacer({ soon: (turn) => turns.push(turn) }, 2_000)
  const begun: string[] = []
  for (const connection of [...Array(500).fill('greedy'), 'other'])
    pacer.add(connection, () => begun.push(connection))
  assert.equal(begun.length, NODE_LIMITS.grpcCallsPerTurn)
  turns.shift()()
  assert.deepEqual([begun.length, begun.includes('other')], [2 * NODE_LIMITS.grpcCallsPerTurn, true])
  while (turns.length > 0) turns.shift()()
  assert.equal(begun.length, 501)
})
