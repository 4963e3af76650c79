import assert from 'node:assert/strict'
import { test } from 'node:test'
import { knownFoundingId, saveFoundingId } from '../../../../src/cluster/membership/known-founding-id.js'
import { Machine } from '../../../../src/machine/machine.js'
import type { IdentityFacts } from '../../../../src/replica/ports/identity-store.js'

/** Counts the calls of `save`. */
function identity() {
  const store = {
    saved: 0,
    facts: { disk: 1, fenceReports: [], wasMember: true, peerDisks: [], foundingId: 0 } as IdentityFacts,
    save: async (facts: IdentityFacts) => {
      store.facts = facts
      store.saved++
    },
  }
  return store
}

test('the founding id of the cluster is saved once, and known after a restart before anything is applied', async () => {
  const store = identity()
  const machine = new Machine()
  await saveFoundingId(machine, store)
  assert.equal(store.saved, 0)
  machine.apply({
    at: 2,
    commands: [{ op: 'foundCluster', foundingId: 77, wallMs: 1_800_000_000_000, tokensFromClock: false }],
  })
  await saveFoundingId(machine, store)
  await saveFoundingId(machine, store)
  assert.equal(store.saved, 1)
  assert.ok(store.facts.wasMember, 'nothing else is changed')
  assert.equal(knownFoundingId(machine, store), 77)
  assert.equal(knownFoundingId(new Machine(), store), 77)
})
