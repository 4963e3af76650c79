import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Fifo } from '../../../src/collections/fifo.js'
import { oldBytesOf } from '../../support/heap-bytes.js'

it('a client that acquires and releases locks leaves little garbage in the old generation', (t) => {
  const program = fileURLToPath(new URL('./client-garbage.js', import.meta.url))
  const bytes = Number.parseFloat(execFileSync(process.execPath, [program], { encoding: 'utf8' }))
  t.diagnostic(`${bytes.toFixed(1)} bytes for a cycle`)
  assert.ok(bytes < 100, `${bytes} bytes for a cycle`)
})

it('a queue that is never empty leaves little garbage in the old generation', async () => {
  const items = 2_000_000
  const queue = new Fifo<number>()
  queue.push(0)
  const bytes = await oldBytesOf(() => {
    for (let k = 0; k < items; k++) {
      queue.push(k)
      queue.shift()
    }
  })
  assert.ok(bytes / items < 4, `${bytes / items} bytes for an item`)
})
