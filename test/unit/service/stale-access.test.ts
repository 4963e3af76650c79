import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { RefusalError } from '../../../src/protocol/refusal.js'
import { ANONYMOUS, type ClientIdentity } from '../../../src/service/access/client-identity.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { HandDrivenNode } from '../replica/hand-driven.js'

const ANN: ClientIdentity = { ...ANONYMOUS, name: 'ann' }
const REQUESTS = {
  setLogLevel: { nodeId: 0, level: 'silent' },
  getDiagnostics: { nodeId: 0, profileMs: 0 },
  openSession: { key: 7, ttlMs: 1_000, label: '' },
} as const

async function codeOf(node: HandDrivenNode, method: keyof typeof REQUESTS, principal: ClientIdentity) {
  const client = { connection: {}, principal, remainingMs: Number.POSITIVE_INFINITY, onGone: () => undefined }
  const code = new CallTable(node.servedClients, () => 1, NO_PORTS)
    .call(method, () => REQUESTS[method], client)
    .then(
      () => 'OK',
      (refusal: RefusalError) => refusal.code,
    )
  for (let turns = 0; turns < 5; turns++) await node.clock.pass(1)
  return await code
}

describe('a node that knows of no access control', () => {
  it('lets only administrators debug it while it may have missed the policy', async () => {
    const node = await HandDrivenNode.start({ voters: [1, 2, 3] })
    assert.equal(await codeOf(node, 'getDiagnostics', ANN), 'NO_LEADER')
    assert.equal(await codeOf(node, 'setLogLevel', ANN), 'NO_LEADER')
    assert.equal(await codeOf(node, 'setLogLevel', { ...ANN, roles: ['admin'] }), 'OK')
  })

  it('lets every client debug it once it has caught up', async () => {
    assert.equal(await codeOf(await HandDrivenNode.leading(), 'setLogLevel', ANN), 'OK')
  })
})

it('a call is refused if its token was revoked between its authentication and its start', async () => {
  const revoked = { ...ANN, tokenHash: 'a'.repeat(64) }
  assert.equal(await codeOf(await HandDrivenNode.leading(), 'openSession', revoked), 'UNAUTHENTICATED')
})
