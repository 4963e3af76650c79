import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { it } from 'node:test'
import { Heap } from '../../src/platform/heap.js'

const HEAP_MODULE = new URL('../../src/platform/heap.js', import.meta.url)

function limitMibWith(nodeOptions: string, ...flags: string[]): number {
  const script = `import('${HEAP_MODULE}').then(({ Heap }) => console.log(String(new Heap().limitBytes)))`
  const env = { ...process.env, NODE_OPTIONS: nodeOptions }
  return Number(execFileSync(process.execPath, [...flags, '--eval', script], { env })) / 1024 / 1024
}

it('does not count the young generation as room for state', () => {
  assert.equal(limitMibWith('--max-old-space-size=160'), 160)
})

it('prefers the heap size on the command line to that in NODE_OPTIONS, like Node.js', () => {
  assert.equal(limitMibWith('--max-old-space-size=160', '--max_old_space_size=200'), 200)
})

it('does not count memory as free that is promised, although the heap does not show it', () => {
  const heap = new Heap()
  const promised = heap.limitBytes / 2
  heap.start(
    () => promised,
    () => promised,
  )
  const { freeBytes } = heap
  heap.stop()
  assert.ok(freeBytes < promised, `${freeBytes} bytes are free`)
})
