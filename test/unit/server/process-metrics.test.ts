import assert from 'node:assert/strict'
import fs from 'node:fs'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Registry } from '@prometheus-io/client'
import { addProcessMetrics } from '../../../src/server/metrics/process-metrics.js'

function processRegistry(): Registry {
  const registry = new Registry()
  addProcessMetrics(registry, () => ({
    clientPort: undefined,
    peerPort: undefined,
    descriptorsMax: 1,
    gateway: { residentBytes: 1, restarts: 0 },
    certificateExpiresMs: 0,
  }))
  return registry
}

it('reports how long the event loop was blocked since the last scrape, without the time that it has slept', async () => {
  const registry = processRegistry()
  const figures = async () => {
    const text = await registry.metrics()
    return ['min', 'max'].map((figure) =>
      Number(new RegExp(`^nodejs_eventloop_lag_${figure}_seconds (.*)$`, 'm').exec(text)[1]),
    )
  }
  await sleep(120)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)
  await sleep(60)
  const [min, max] = await figures()
  assert.ok(min >= 0 && max > 0.24 && max > min, `${min} to ${max} s`)
  assert.ok((await figures())[1] < max)
})

it('reports the process without making a list of all its sockets and timers', async (t) => {
  const internals = process as unknown as Record<
    '_getActiveHandles' | 'getActiveResourcesInfo',
    () => unknown
  >
  const lists = [
    t.mock.method(internals, '_getActiveHandles'),
    t.mock.method(internals, 'getActiveResourcesInfo'),
  ]
  assert.match(await processRegistry().metrics(), /^nodejs_heap_size_used_bytes \d+$/m)
  assert.deepEqual(
    lists.map(({ mock }) => mock.callCount()),
    [0, 0],
  )
})

it('counts open descriptors without listing them', {
  skip: !fs.statSync('/proc/self/fd', { throwIfNoEntry: false })?.size && 'needs Linux 6.2',
}, async (t) => {
  const registry = processRegistry()
  const count = async (): Promise<number> =>
    Number(/^process_open_fds (\d+)$/m.exec(await registry.metrics())?.[1])
  const listing = t.mock.method(fs, 'readdirSync')
  const before = await count()
  const descriptor = fs.openSync('/dev/null', 'r')
  t.after(() => fs.closeSync(descriptor))
  assert.equal(await count(), before + 1)
  assert.equal(listing.mock.callCount(), 0)
})
