import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Registry } from 'prom-client'
import { addProcessMetrics } from '../../src/metrics/process-metrics.js'

it('reports the process without making a list of all its sockets and timers', async (t) => {
  const internals = process as unknown as Record<
    '_getActiveHandles' | 'getActiveResourcesInfo',
    () => unknown
  >
  const lists = [
    t.mock.method(internals, '_getActiveHandles'),
    t.mock.method(internals, 'getActiveResourcesInfo'),
  ]
  const registry = new Registry()
  addProcessMetrics(registry, () => ({
    clientPort: undefined,
    peerPort: undefined,
    descriptorsMax: 1,
    certificateExpiresMs: 0,
  }))
  assert.match(await registry.metrics(), /^nodejs_heap_size_used_bytes \d+$/m)
  assert.deepEqual(
    lists.map(({ mock }) => mock.callCount()),
    [0, 0],
  )
})
