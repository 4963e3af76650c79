import assert from 'node:assert/strict'
import { it } from 'node:test'
import { IncompleteMessages } from '../../../src/gateway/grpc/incomplete-messages.js'

/** What is counted for one open call after 1,000 measurements, with this traffic before each. */
function countedAfter(firstBytes: number, read: number, written: number): number {
  const accepted = { socket: { bytesRead: firstBytes, bytesWritten: 0 }, heldBytes: 0 }
  const incomplete = new IncompleteMessages(accepted)
  incomplete.expect(1)
  for (let k = 0; k < 1_000; k++) {
    accepted.socket.bytesRead += read
    accepted.socket.bytesWritten += written
    incomplete.measure()
  }
  return accepted.heldBytes
}

it('counts an incomplete message whose client is silent, or sends it slowly', () => {
  assert.equal(countedAfter(3_000_000, 0, 0), 3_000_000)
  assert.equal(countedAfter(0, 3_000, 0), 3_000_000)
})

it('does not count a ping and two window updates for each smallest response', () => {
  assert.equal(countedAfter(0, 17 + 2 * 13, 17 + 14), 0)
})
