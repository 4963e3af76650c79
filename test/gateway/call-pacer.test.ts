import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CallPacer } from '../../src/gateway/grpc/call-pacer.js'
import { NODE_LIMITS } from '../../src/protocol/node-limits.js'

it('begins a burst of gRPC calls over many turns, and the call of another connection or method in the next one', async () => {
  const pacer = new CallPacer(2_000)
  const begun: string[] = []
  for (const connection of [...Array(500).fill('greedy'), 'other'])
    pacer.add(connection, '/Acquire', () => begun.push(connection))
  pacer.add('greedy', '/KeepAlive', () => begun.push('renewal'))
  assert.equal(begun.length, NODE_LIMITS.grpcCallsPerTurn)
  await nextTurn()
  assert.equal(begun.length, 2 * NODE_LIMITS.grpcCallsPerTurn)
  assert.deepEqual([...new Set(begun)], ['greedy', 'other', 'renewal'])
  for (let k = 0; k < 500 / NODE_LIMITS.grpcCallsPerTurn; k++) await nextTurn()
  assert.equal(begun.length, 502)
})
