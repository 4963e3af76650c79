import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Attachments } from '../../../src/service/attachments/attachments.js'
import { PendingRequest } from '../../../src/service/requests/pending-request.js'
import { StreamRequests } from '../../../src/service/stream/stream-requests.js'
import { largestMapIn } from '../collections/largest-map.js'

/** Requests whose replies come from `attachments`, as those of a stream do. */
function stream() {
  const [requests, attachments] = [new StreamRequests(), new Attachments(0)]
  const source = {
    isGone: false,
    onQueued: (request: PendingRequest, claim: number) => requests.onQueued(request, claim),
    onReply: (request: PendingRequest) => requests.remove(request),
  }
  const queue = (slot: number, claim: number): void => {
    const request = new PendingRequest(attachments, source, slot, 1, 'acquire')
    requests.add(request)
    request.onReply({ kind: 'queued', claim })
  }
  const grant = (claim: number): void =>
    attachments.onEvents([{ kind: 'decided', claim, outcome: { kind: 'granted', claim, token: claim } }])
  return { requests, queue, grant }
}

describe('the requests of a stream', () => {
  it('keep one of two copies that wait for the same claim', () => {
    const { requests, queue, grant } = stream()
    for (const _ of [1, 2]) queue(3, 7)
    assert.equal(requests.size, 1)
    grant(7)
    assert.equal(requests.size, 0)
  })

  it('keep a claim that takes over a slot before the outcome of the last one is reported', () => {
    const { requests, queue, grant } = stream()
    queue(3, 7)
    queue(3, 8)
    grant(7)
    assert.deepEqual([requests.size, requests.oldest?.claim], [1, 8])
  })

  it('are in no large Map', () => {
    const { queue } = stream()
    const largest = largestMapIn(() => {
      for (let slot = 0; slot < 5_000; slot++) queue(slot, slot + 1)
    })
    assert.ok(largest <= 512, `${largest} entries`)
  })
})
