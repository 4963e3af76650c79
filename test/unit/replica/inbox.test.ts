import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Inbox } from '../../../src/replica/inbox.js'

function batches(count: number, commands: number, bytes = 8): Inbox {
  const inbox = new Inbox()
  for (let k = 0; k < count; k++)
    inbox.push({
      origin: 1 + (k % 3),
      first: 1 + k * commands,
      count: commands,
      commands: Buffer.alloc(bytes),
    })
  return inbox
}

it('an entry has few batches, with neither too many commands nor too large ones, so that it is applied in one turn', () => {
  const lengths = (count: number, commands: number, bytes?: number): number[] =>
    batches(count, commands, bytes)
      .takeEntries()
      .map(({ length }) => length)
  assert.deepEqual(lengths(10, 600), [2, 2, 2, 2, 2])
  assert.deepEqual(lengths(10, 20), [4, 4, 2])
  assert.deepEqual(lengths(10, 1), [4, 4, 2])
  assert.deepEqual(lengths(6, 2, 30_000), [2, 2, 2])
  assert.deepEqual(lengths(3, 1, 40_000), [1, 1, 1])
  assert.deepEqual(lengths(3, 1, 100_000), [1, 1, 1])
})

it('the batches of the leader come first, in an entry of their own, so that the others are decoded by the level that they set', () => {
  const inbox = batches(2, 1)
  inbox.push({ origin: 1, first: -1, count: 1, commands: Buffer.alloc(8) })
  assert.deepEqual(
    inbox.takeEntries().map((entry) => entry.map(({ first }) => first)),
    [[-1], [1, 2]],
  )
})
