import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { lossInHello, type OwnView } from '../../../../src/cluster/membership/loss-in-hello.js'
import { restoredFoundingId } from '../../../../src/cluster/membership/restored-founding-id.js'
import { pack, unpack } from '../../../../src/cluster/transport/frame.js'
import { decodeHello, encodeHello, type Hello } from '../../../../src/cluster/transport/hello.js'

const [OWN_DISK, OLD_DISK] = [10, 11]
const [OURS, THEIRS] = [50, 51]

/** From node 2 to node 1, in the same cluster. */
const HELLO: Hello = {
  version: 1,
  purpose: 'replication',
  clusterId: 'blue',
  from: 2,
  to: 1,
  address: 'two:1',
  client: 'two:2',
  configIndex: 5,
  level: 1,
  disk: 20,
  lastIndex: 40,
  foundingId: OURS,
  knownDisk: OWN_DISK,
  leader: 1,
}

function view(voters: number[], foundingId = OURS): OwnView {
  const config = { voters, outgoing: [], learners: [] }
  return { self: 1, disk: OWN_DISK, foundingId, config, configIndex: 5 }
}

describe('a hello', () => {
  const [alone, ofThree, joining] = [view([1]), view([1, 2, 3]), view([], 0)]
  const restored = { ...view([1, 2, 3], 0), awaitedAfter: 2 ** 47 }
  const older = { foundingId: THEIRS, knownDisk: OLD_DISK, leader: 2 }
  const cases: [what: string, OwnView, Partial<Hello>, loss: string | undefined][] = [
    ['of a living cluster to a node that was restored by mistake', restored, {}, 'other_disk'],
    [
      'of a cluster from the same backup to a restored node',
      restored,
      { foundingId: restoredFoundingId(2 ** 52, restored) },
      undefined,
    ],
    [
      'of a cluster from another backup to a restored node',
      restored,
      { foundingId: restoredFoundingId(7, { awaitedAfter: 2 ** 47 + 1_024 }) },
      'other_disk',
    ],
    ['of a learner to the sole voter', alone, {}, undefined],
    ['to a later incarnation of a node that waits to join', joining, { to: 1_001 }, 'other_disk'],
    ['to a later incarnation of a member', ofThree, { to: 1_001 }, 'earlier_copy'],
    ['to an earlier incarnation', { ...joining, self: 1_001 }, older, undefined],
    ['of another founding that knows the sole voter on another disk', alone, older, 'other_disk'],
    [
      'of another founding that knows it as a later incarnation',
      alone,
      { ...older, to: 1_001 },
      'other_disk',
    ],
    ['of another founding that has never met it', alone, { ...older, knownDisk: 0 }, undefined],
    ['of a node without a founding', alone, { ...older, foundingId: 0 }, undefined],
    ['of another founding to one of three voters', ofThree, { ...older, to: 1_001 }, undefined],
    [
      'with newer members and another leader to the sole voter',
      alone,
      { configIndex: 9, leader: 2 },
      'earlier_copy',
    ],
    ['with newer members that the sole voter may have sent itself', alone, { configIndex: 9 }, undefined],
    ['of a removed node that remembers another leader', alone, { configIndex: 3, leader: 2 }, undefined],
  ]
  for (const [what, own, hello, loss] of cases)
    it(`${what} shows ${loss ?? 'no loss'}`, () => {
      assert.equal(lossInHello({ ...HELLO, ...hello }, own)?.fenceReason, loss)
    })

  it('of a version that sends fewer fields is read', () => {
    const fields = unpack(encodeHello(HELLO)) as unknown[]
    assert.deepEqual(decodeHello(pack(fields.slice(0, 11))), {
      ...HELLO,
      client: '',
      knownDisk: 0,
      leader: 0,
      isFencedOff: false,
    })
  })
})
