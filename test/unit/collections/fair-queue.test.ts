import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { FairQueue } from '../../../src/collections/fair-queue.js'

/** Takes up to `count` items. */
function take(queue: FairQueue<string>, count = Number.POSITIVE_INFINITY): string[] {
  const items: string[] = []
  while (items.length < count) {
    const taken = queue.take()
    if (taken === undefined) break
    items.push(taken.item)
  }
  return items
}

describe('a fair queue', () => {
  it('keeps the order of each flow', () => {
    const queue = new FairQueue<string>(1_000_000)
    for (let k = 0; k < 50; k++) queue.push(k % 3, `${k % 3}:${Math.floor(k / 3)}`, 1_000)
    const items = take(queue)
    assert.equal(items.length, 50)
    for (const flow of ['0', '1', '2']) {
      const own = items.filter((item) => item.startsWith(flow)).map((item) => Number(item.slice(2)))
      assert.deepEqual(
        own,
        own.map((_, k) => k),
      )
    }
    assert(queue.isEmpty)
    assert.equal(queue.bytes, 0)
  })

  it('serves a flow with one item before the backlog of another', () => {
    const queue = new FairQueue<string>(1_000_000)
    for (let k = 0; k < 500; k++) queue.push(1, 'flood', 1_000)
    queue.push(2, 'one', 1_000)
    assert(take(queue, 10).includes('one'))
  })

  it('shares by bytes, so a flow with large items gets fewer of them', () => {
    const queue = new FairQueue<string>(10_000_000)
    for (let k = 0; k < 2_000; k++) queue.push(1, 'small', 500)
    for (let k = 0; k < 100; k++) queue.push(2, 'large', 50_000)
    const items = take(queue, 1_000)
    const bytes = { small: 500 * items.filter((item) => item === 'small').length, large: 0 }
    bytes.large = 50_000 * items.filter((item) => item === 'large').length
    assert(Math.abs(bytes.small - bytes.large) <= 50_000 + 4_096, JSON.stringify(bytes))
  })

  it('returns the items of a single flow at once, however large they are', () => {
    const queue = new FairQueue<string>(10_000_000)
    queue.push(1, 'first', 1_000_000)
    queue.push(1, 'second', 1_000_000)
    assert.deepEqual(take(queue), ['first', 'second'])
  })

  it('does not visit the flows that skip a round', (t) => {
    const queue = new FairQueue<string>(1_000_000_000)
    const flows = 1_000
    for (const item of ['first', 'second'])
      for (let flow = 0; flow < flows; flow++) queue.push(flow, item, 100_000)
    assert(take(queue, flows).every((item) => item === 'first'))
    const visits = [t.mock.method(Map.prototype, 'get'), t.mock.method(Map.prototype, 'set')]
    const items = take(queue, 1)
    const count = visits.reduce((sum, { mock }) => sum + mock.callCount(), 0)
    t.mock.restoreAll()
    assert.deepEqual(items, ['second'])
    assert(count < flows, `${count} steps for one item`)
  })

  it('serves a flow with a backlog, although new flows keep coming', () => {
    const queue = new FairQueue<string>(1_000_000)
    for (let k = 0; k < 10; k++) queue.push('old', 'old', 4_096)
    const items: string[] = []
    for (let flow = 0; flow < 30; flow++) {
      queue.push(flow, 'new', 100)
      items.push(...take(queue, 1))
    }
    assert(items.filter((item) => item === 'old').length >= 5, items.join())
  })

  it('limits each flow to as many bytes as are free, so that others have room too', () => {
    const queue = new FairQueue<string>(1_000)
    const fill = (flow: number): number => {
      let count = 0
      while (queue.push(flow, 'x', 10)) count++
      return count
    }
    assert.deepEqual([fill(1), fill(2), fill(3)], [50, 25, 13])
    assert(queue.push(4, 'x', 10), 'a new flow is not refused')
    take(queue)
    assert.equal(fill(5), 50)
    queue.clear()
    assert(queue.isEmpty)
    assert.equal(fill(5), 50)
  })
})
