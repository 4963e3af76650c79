import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { pack } from '../../../../src/cluster/transport/frame.js'
import {
  decodeHello,
  type Hello,
  type PeerDirectory,
  recoveryRefusal,
  refusal,
  rollback,
} from '../../../../src/cluster/transport/hello.js'
import { senderProblem } from '../../../../src/cluster/transport/peer-certificate.js'
import { PeerTable } from '../../../../src/cluster/transport/peer-table.js'

const HELLO: Hello = {
  purpose: 'replication',
  version: 1,
  clusterId: 'blue',
  from: 2,
  to: 1,
  address: 'two:1',
  configIndex: 5,
  level: 3,
  disk: 22,
  lastIndex: 40,
  foundingId: 0,
  client: '',
  knownDisk: 0,
  leader: 0,
  isFencedOff: false,
}
const DIRECTORY: PeerDirectory = {
  addresses: members(1, 2, 3),
  configIndex: 5,
  isLed: true,
  disks: new Map([[2, 22]]),
  durableIndexes: new Map([[2, 40]]),
  level: 3,
  foundingId: 0,
}

function members(...ids: number[]): PeerDirectory['addresses'] {
  return new Map(ids.map((id) => [id, `${id}:1`]))
}

/** Why node 1, or `self`, refuses it. */
function refusalOf(hello: Partial<Hello>, peerDirectory: Partial<PeerDirectory> = {}, self = 1) {
  return refusal(
    { ...HELLO, ...hello },
    { clusterId: 'blue', self, peerDirectory: { ...DIRECTORY, ...peerDirectory } },
  )
}

function assertRefused(
  actual: ReturnType<typeof refusalOf>,
  reason: RegExp,
  fenceReason?: 'other_disk' | 'earlier_copy',
): void {
  assert.match(actual?.reason ?? 'welcome', reason)
  assert.equal(actual?.fenceReason, fenceReason)
}

describe('a hello', () => {
  it('of a member on its disk, with the feature level of the cluster, is accepted', () => {
    assert.equal(refusalOf({}), undefined)
    assert.equal(refusalOf({ level: 4 }), undefined)
  })

  it('of another protocol or cluster is refused without a report of a lost disk', () => {
    assertRefused(refusalOf({ version: 2, disk: 9 }), /peer protocol 2/)
    assertRefused(refusalOf({ clusterId: 'green', disk: 9 }), /cluster 'green'/)
  })

  it('for a node of another number is refused without a report of a lost disk', () => {
    assertRefused(refusalOf({ to: 3, disk: 9 }), /you look for node 3, and this is node 1/)
  })

  it('of the node that receives it is refused', () => {
    assertRefused(refusalOf({ from: 1 }), /give each node a number of its own/)
  })

  it('of a member on another disk than the one in the log is refused with a report of a lost disk (fault 17)', () => {
    assertRefused(refusalOf({ disk: 9 }), /on another disk/, 'other_disk')
  })

  it('of a member whose disk is not known yet is accepted', () => {
    assert.equal(refusalOf({ disk: 9 }, { disks: new Map([[3, 33]]) }), undefined)
  })

  it('of an earlier incarnation of a member is refused with a report of a lost disk (fault 17)', () => {
    const peerDirectory = { addresses: members(1, 1_002, 3), disks: new Map([[1_002, 22]]) }
    assertRefused(refusalOf({ lastIndex: 0 }, peerDirectory), /on another disk/, 'other_disk')
    assertRefused(refusalOf({}, peerDirectory), /has rejoined as 2#1/, 'earlier_copy')
    assertRefused(
      refusalOf({}, { addresses: members(1, 2, 1_002, 3) }),
      /has rejoined as 2#1/,
      'earlier_copy',
    )
    assert.equal(refusalOf({ from: 1_002 }, peerDirectory), undefined)
    // It may be the next incarnation, which is not a member yet.
    assertRefused(refusalOf({ from: 2_002 }, peerDirectory), /not a member/)
    assertRefused(
      refusalOf({ from: 12 }, { ...peerDirectory, addresses: members(1, 1_002, 13) }),
      /not a member/,
    )
  })

  it('of an emptied node that knows only the first incarnations of its peers is refused with a report of a lost disk (fault 17)', () => {
    const peerDirectory = { addresses: members(1_001, 1_002, 1_003), disks: new Map([[1_002, 22]]) }
    assertRefused(
      refusalOf({ from: 2, to: 1, lastIndex: 0 }, peerDirectory, 1_001),
      /on another disk/,
      'other_disk',
    )
    const here = { addresses: members(1_001, 2, 1_003), disks: new Map([[2, 22]]) }
    assertRefused(refusalOf({ from: 2, to: 1, disk: 9 }, here, 1_001), /on another disk/, 'other_disk')
  })

  it('for an earlier incarnation of the node is refused without a report of a lost disk', () => {
    assertRefused(
      refusalOf({ to: 1 }, { addresses: members(1_001, 2, 3) }, 1_001),
      /that node is now member 1#1/,
    )
    assertRefused(refusalOf({ to: 1_001 }), /that node is now member 1:/)
  })

  it('of a version that does not know the feature level of the cluster is refused', () => {
    assertRefused(refusalOf({ level: 2 }), /knows level 2: upgrade it/)
  })

  it('of an emptied disk is refused for that reason, and not for its feature level', () => {
    assertRefused(refusalOf({ level: 2, disk: 9 }), /on another disk/, 'other_disk')
  })

  it('of an unknown node is refused unless it knows a newer configuration and this node has no leader', () => {
    const unknown = { from: 7, configIndex: 6 }
    assertRefused(refusalOf(unknown), /node 7 is not a member as far as node 1 knows/)
    assertRefused(refusalOf({ ...unknown, from: 1_007 }), /: it rejoins by itself, unless it was removed$/)
    assert.equal(refusalOf(unknown, { isLed: false }), undefined)
    assertRefused(refusalOf({ ...unknown, configIndex: 5 }, { isLed: false }), /not a member/)
    assertRefused(refusalOf({ ...unknown, configIndex: 4 }, { isLed: false }), /not a member/)
  })

  it('of any node is accepted by a node that is not a member yet', () => {
    assert.equal(refusalOf({ from: 7, configIndex: 0 }, { addresses: members(2, 3) }), undefined)
  })
})

describe('a member that has reported the end of its log', () => {
  const rollbackOf = (hello: Partial<Hello>, peerDirectory: Partial<PeerDirectory> = {}) =>
    rollback({ ...HELLO, ...hello }, { ...DIRECTORY, ...peerDirectory })

  it('is accepted if its log ends there, or later', () => {
    assert.equal(rollbackOf({}), undefined)
    assert.equal(rollbackOf({ lastIndex: 41 }), undefined)
  })

  it('is accepted if it has reported nothing yet', () => {
    assert.equal(rollbackOf({ lastIndex: 0 }, { durableIndexes: new Map([[3, 40]]) }), undefined)
  })

  it('is refused with an earlier copy of its disk if its log ends before (fault 26)', () => {
    assertRefused(
      rollbackOf({ lastIndex: 39 }),
      /had entry 40 on disk, .* ends with entry 39/,
      'earlier_copy',
    )
  })

  it('is refused with a lost disk if that is another one (fault 17)', () => {
    assertRefused(rollbackOf({ lastIndex: 39, disk: 9 }), /had entry 40/, 'other_disk')
  })

  it('is refused with an earlier copy of its disk if the disk is not known (fault 26)', () => {
    assertRefused(rollbackOf({ lastIndex: 39 }, { disks: new Map() }), /had entry 40/, 'earlier_copy')
  })
})

describe('a recovery hello', () => {
  const recoveryRefusalOf = (hello: Partial<Hello>, self = 1, isLed = true) =>
    recoveryRefusal(
      { ...HELLO, ...hello },
      { clusterId: 'blue', self, peerDirectory: { ...DIRECTORY, isLed } },
    )

  it('is accepted from a node that is not a member only while there is no leader', () => {
    assertRefused(recoveryRefusalOf({ from: 4 }), /node 4 is not a member/)
    assert.equal(recoveryRefusalOf({ from: 4 }, 1, false), undefined)
  })

  it('is accepted by any incarnation of the node that it is for', () => {
    assert.equal(recoveryRefusalOf({ disk: 0, level: 0, lastIndex: 0, configIndex: 0 }), undefined)
    assert.equal(recoveryRefusalOf({ from: 1_002, to: 1 }, 2_001), undefined)
  })

  it('is refused if it is of another protocol or cluster, for another node, or of the same node', () => {
    assertRefused(recoveryRefusalOf({ version: 2 }), /peer protocol 2/)
    assertRefused(recoveryRefusalOf({ clusterId: 'green' }), /cluster 'green'/)
    assertRefused(recoveryRefusalOf({ to: 3 }), /you look for node 3, and this is node 1/)
    assertRefused(recoveryRefusalOf({ from: 1_001 }), /both ends are node 1/)
  })
})

describe('a peer whose number was removed', () => {
  const AHEAD = { ...HELLO, from: 4, configIndex: 9 }
  const REMOVED = { ...DIRECTORY, revoked: new Set(['node:4']), leader: 2 }
  function problemOf(hello: Partial<Hello>, known: Partial<PeerDirectory>): string {
    const certificate = { names: 'URI:lockkeeper://blue/node/4', key: 'key:four' }
    const receiver = { clusterId: 'blue', self: 1, peerDirectory: { ...REMOVED, ...known } }
    const sent = { ...AHEAD, ...hello }
    return senderProblem(certificate, sent, receiver) ?? refusal(sent, receiver)?.reason ?? 'accepted'
  }

  it('is accepted by a node that may have missed its return', () => {
    const withReplacedChange = { isLed: false, configIndex: 20, commitIndex: 6 }
    for (const known of [{ isLed: false }, { leader: 4 }, { addresses: members(2, 3) }, withReplacedChange])
      assert.equal(problemOf({}, known), 'accepted')
  })

  it('is refused by a current node, for a recovery, and if its key is revoked', () => {
    assert.match(problemOf({}, {}), /revoked/)
    assert.match(problemOf({ configIndex: 5 }, { isLed: false }), /revoked/)
    assert.match(problemOf({ purpose: 'recovery' }, { isLed: false }), /revoked/)
    assert.match(problemOf({}, { isLed: false, revoked: new Set(['key:four']) }), /revoked/)
  })

  it('is disconnected when the node follows another leader, whatever it has claimed', () => {
    const { table, disconnected, timers } = tableWith({ ...REMOVED, isLed: false })
    table.onGreeted(AHEAD)
    table.update(REMOVED)
    for (const fire of timers) fire()
    assert.deepEqual(disconnected, [4])
  })
})

it('reads both forms of the hello of 0.4.0', () => {
  const common = [1, 'blue', 2, 1, 'two:1', 5, 3, 22, 40, 0, 'replication']
  assert.deepEqual(decodeHello(pack(common)), HELLO)
  assert.deepEqual(decodeHello(pack([...common, '', 0, 3])), { ...HELLO, leader: 3 })
})

it('a peer counts as connected only while it is accepted and not fenced off', () => {
  const { table } = tableWith(DIRECTORY)
  table.onGreeted(HELLO)
  assert.deepEqual([...table.connected()], [2])
  table.onGreeted({ ...HELLO, isFencedOff: true })
  assert.deepEqual([...table.connected()], [])
})

/** Every peer accepts this node. */
function tableWith(directory: PeerDirectory) {
  const [disconnected, timers] = [[], []]
  const clock = { after: (_, fire) => timers.push(fire) }
  const table = new PeerTable({
    self: 1,
    clusterId: 'blue',
    clock,
    disconnect: (id) => disconnected.push(id),
  })
  table.update(directory)
  table.start(() => ({ connected: true, adopt: () => true, dialNow: () => undefined, stop: () => undefined }))
  return { table, disconnected, timers }
}
