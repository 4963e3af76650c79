import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Packr } from 'msgpackr'
import { type Message, RAFT_DEFAULTS } from '../../../../raft/index.js'
import {
  decodeItems,
  decodeItemsFrom,
  encodeItems,
  itemBytes,
} from '../../../../src/cluster/transport/codec.js'
import { MESSAGE, NODE_ITEM } from '../../../../src/cluster/transport/definitions.js'
import { FrameError } from '../../../../src/cluster/transport/frame-error.js'
import { decodeHello, encodeHello, refusal, rollback } from '../../../../src/cluster/transport/hello.js'
import { FRAME_BYTES } from '../../../../src/cluster/transport/limits.js'
import { BATCH_BYTES_MAX, BATCH_COMMANDS_MAX } from '../../../../src/replica/ports/proposal-batch.js'
import type { NodeItem, PeerItem } from '../../../../src/replica/ports/transport.js'
import fc from '../../../support/fast-check.js'
import { effort } from '../../../support/full-run.js'
import { anyOf } from '../../machine/any-value.js'

const messageArbitrary = anyOf(MESSAGE) as fc.Arbitrary<Message>

const nodeItemArbitrary = anyOf(NODE_ITEM) as fc.Arbitrary<NodeItem>

const itemArbitrary: fc.Arbitrary<PeerItem> = fc.oneof(
  messageArbitrary.map((message) => ({ kind: 'raft' as const, message })),
  nodeItemArbitrary,
)

/** One array, with this value in it as many times. */
function arrayOf(count: number, value: Buffer): Buffer {
  const head = Buffer.from([0xdd, 0, 0, 0, 0])
  head.writeUInt32BE(count, 1)
  return Buffer.concat([head, Buffer.alloc(count * value.length, value)])
}

const bareArrays = new Packr({ useRecords: false })

describe('a frame', () => {
  it('comes out as it went in, whatever its items', async () => {
    await fc.assert(
      fc.property(fc.array(itemArbitrary), (items) => {
        assert.deepEqual(decodeItems(encodeItems(items)), items)
      }),
    )
  })

  it('is never larger than its items were reckoned to be', async () => {
    await fc.assert(
      fc.property(itemArbitrary, (item) => {
        assert.ok(encodeItems([item]).length <= itemBytes(item))
      }),
    )
  })

  it('of random bytes is refused with a FrameError, or is a frame', async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), decodesOrRefuses), {
      numRuns: effort(1_000, 5_000),
    })
  })

  it('with a few bytes changed is refused with a FrameError, or is a frame', async () => {
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 })
    await fc.assert(
      fc.property(fc.array(itemArbitrary, { minLength: 1 }), changes, (items, flips) => {
        const frame = encodeItems(items)
        for (const [at, value] of flips) frame[at % frame.length] = value
        decodesOrRefuses(frame)
      }),
      { numRuns: effort(400, 2_000) },
    )
  })

  it('owns its bytes: a buffer that is used again does not change an entry', () => {
    const message: Message = {
      kind: 'append_entries',
      term: 1,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
      round: 0,
      entries: [{ index: 1, term: 1, payload: new Uint8Array([1, 2, 3]) }],
    }
    const frame = encodeItems([{ kind: 'raft', message }])
    const [item] = decodeItems(frame)
    frame.fill(255)
    assert.deepEqual(item, { kind: 'raft', message })
  })

  const malformed: [string, unknown][] = [
    ['is not an array', { 0: 1 }],
    ['is empty', []],
    ['is of a later format', [2, [5, 1, 1]]],
    ['has an item of an unknown kind', [1, [99, 1]]],
    ['has a negative number', [1, [5, 1, -1]]],
    ['has a fraction', [1, [5, 1, 0.5]]],
    ['has a number that is not exact', [1, [5, 1, 2 ** 53]]],
    ['has NaN', [1, [5, Number.NaN, 1]]],
    ['has text for a number', [1, [5, 1, '1']]],
    ['has a number for a flag', [1, [2, 1, 0, true]]],
    ['has text for bytes', [1, [16, [1, 1, 1, 'x']]]],
    ['lacks a field', [1, [5, 1]]],
    ['has a field too many', [1, [5, 1, 1, 1]]],
    ['has half an entry', [1, [3, 1, 0, 0, [[1, 1]], 0, 0]]],
    ['has a bare term for an entry', [1, [3, 1, 0, 0, [1], 0, 0]]],
    ['has members that are not lists', [1, [3, 1, 0, 0, [[1, 1, new Uint8Array(), [1, 2, 3]]], 0, 0]]],
    ['offers a snapshot without members', [1, [20, [5, 1]]]],
    ['has a digest that is not exact', [1, [17, 5, 2 ** 53]]],
    ['lacks something else than disk space or memory', [1, [19, 'time', 1, 1]]],
    ['has text for a chunk of a snapshot', [1, [22, 5, 'x']]],
  ]
  for (const [what, frame] of malformed) {
    it(`that ${what} is refused`, () => {
      assert.throws(() => decodeItems(bareArrays.pack(frame)), FrameError)
    })
  }

  it('that claims millions of items in a few bytes is refused before they are made', () => {
    const bomb = Buffer.concat(Array.from({ length: 100 }, () => Buffer.from([0xdd, 0x01, 0xff, 0xff, 0xff])))
    assert.throws(() => decodeItems(bomb), FrameError)
  })

  it('with commands is taken only in the name of the node that sent it', () => {
    const batch = { origin: 2, first: 1, count: 1, commands: new Uint8Array(3) }
    const frame = encodeItems([{ kind: 'forward', batch }])
    assert.equal(decodeItemsFrom(2, frame).length, 1)
    assert.throws(() => decodeItemsFrom(3, frame), {
      name: 'FrameError',
      message: 'commands in the name of node 2',
    })
  })

  it('with a batch that no node makes is refused', () => {
    const wrongs = [
      { first: 0 },
      { first: -5 },
      { count: 0 },
      { count: BATCH_COMMANDS_MAX + 1 },
      { commands: new Uint8Array(BATCH_BYTES_MAX + 1) },
    ]
    for (const wrong of wrongs) {
      const batch = { origin: 2, first: 1, count: 1, commands: new Uint8Array(3), ...wrong }
      assert.throws(() => decodeItems(encodeItems([{ kind: 'forward', batch }])), FrameError)
    }
  })

  const bombs: [string, Buffer, RegExp][] = [
    ['16 MiB of empty maps', arrayOf(16 * 1024 * 1024, Buffer.from([0x80])), /a value of kind 0x80/],
    ['16 MiB of empty arrays', arrayOf(16 * 1024 * 1024, Buffer.from([0x90])), /more than 262144 values/],
    ['16 MiB of small numbers', arrayOf(16 * 1024 * 1024, Buffer.from([1])), /more than 262144 values/],
    ['entries without bytes', arrayOf(100_000, Buffer.from([0x92, 1, 0xc4, 0])), /more than 262144 values/],
    ['arrays one in the other', Buffer.alloc(1_000_000, 0x91), /arrays more than 16 deep/],
    ['extensions of msgpack', arrayOf(10, Buffer.from([0xd4, 0, 0])), /a value of kind 0xd4/],
  ]
  for (const [what, frame, reason] of bombs) {
    it(`of ${what} is refused before anything is made of it`, () => {
      assert.throws(() => decodeItems(frame), { name: 'FrameError', message: reason })
    })
  }

  it('of the smallest items that fill one is taken', () => {
    const item: PeerItem = { kind: 'raft', message: { kind: 'commit', term: 1, commit: 1 } }
    const items = Array<PeerItem>(Math.ceil(FRAME_BYTES / itemBytes(item))).fill(item)
    assert.equal(decodeItems(encodeItems(items)).length, items.length)
  })

  it('of as many entries as one append takes, each with all members in it, is taken', () => {
    const config = { voters: [1, 2, 3], outgoing: [], learners: [4] }
    // Raft counts 64 bytes for an entry next to its payload.
    const count = RAFT_DEFAULTS.appendBytesMax / 64
    const entries = Array.from({ length: count }, (_, k) => ({
      index: k + 1,
      term: 7,
      payload: new Uint8Array(),
      ...(k % 100 === 0 ? { config } : {}),
    }))
    const message: Message = {
      kind: 'append_entries',
      term: 7,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
      round: 0,
      entries,
    }
    assert.equal(decodeItems(encodeItems([{ kind: 'raft', message }])).length, 1)
  })
})

describe('a hello', () => {
  const addresses = new Map([1, 2, 3, 1_005].map((id) => [id, `127.0.0.1:${7200 + id}`]))
  const durableIndexes = new Map([[1, 1_200]])
  const disks = new Map([[1, 77]])
  const peerDirectory = {
    addresses,
    configIndex: 5,
    isLed: false,
    disks,
    durableIndexes,
    level: 1,
    foundingId: 50,
  }
  const receiver = { clusterId: 'blue', self: 2, peerDirectory }
  const who = { version: 1, clusterId: 'blue', from: 1, to: 2, address: '127.0.0.1:7201' }
  const hello = {
    ...who,
    configIndex: 5,
    level: 1,
    disk: 77,
    lastIndex: 1_200,
    foundingId: 50,
    purpose: 'replication' as const,
    client: '',
    knownDisk: 0,
    leader: 0,
  }

  it('of a peer is welcome', () => {
    assert.equal(refusal(decodeHello(encodeHello(hello)), receiver), undefined)
  })

  const strangers: [string, Partial<typeof hello>, RegExp][] = [
    ['another version', { version: 2 }, /peer protocol 2, and node 2 uses 1/],
    ['another cluster', { clusterId: 'green' }, /of cluster 'green', and node 2 is of cluster 'blue'/],
    ['one who looks for another node', { to: 3 }, /look for node 3, and this is node 2/],
    ['oneself', { from: 2 }, /both ends are node 2/],
    ['an unknown node', { from: 9 }, /node 9 is not a member/],
    ['one on another disk (fault 17)', { disk: 78 }, /node 1 was on another disk before/],
    ['an earlier incarnation (fault 17)', { from: 5 }, /node 5 has rejoined as 5#1/],
    ['an earlier version (fault 18)', { level: 0 }, /feature level 1.*knows level 0: upgrade it/],
    [
      'another founding id',
      { foundingId: 51, disk: 78 },
      /another cluster with the name 'blue': its founding id is 51, and that of node 2 is 50/,
    ],
    ['one who was removed', { from: 9, configIndex: 4 }, /node 9 is not a member/],
  ]
  for (const [who, change, reason] of strangers) {
    it(`of ${who} is refused, with the reason and the remedy`, () => {
      assert.match(refusal({ ...hello, ...change }, receiver)?.reason ?? '', reason)
    })
  }

  it('of one on another disk fences it off only if it is of this cluster, and looks for this node (fault 17)', () => {
    const elsewhere = { ...hello, disk: 78 }
    assert.equal(refusal(elsewhere, receiver)?.fenceReason, 'other_disk')
    for (const change of [{ clusterId: 'green' }, { to: 3 }, { version: 2 }, { foundingId: 51 }])
      assert.equal(refusal({ ...elsewhere, ...change }, receiver)?.fenceReason, undefined)
  })

  it('with fewer entries than were reported shows an earlier copy of the disk, or another disk (faults 17, 26)', () => {
    const earlier = { ...hello, lastIndex: 1_199 }
    const { reason, fenceReason } = rollback(earlier, peerDirectory) ?? {}
    assert.match(reason ?? '', /node 1 had entry 1200 on disk, and its log now ends with entry 1199/)
    assert.equal(fenceReason, 'earlier_copy')
    assert.equal(rollback(hello, peerDirectory), undefined)
    assert.equal(rollback({ ...earlier, from: 3, disk: 5 }, peerDirectory), undefined)
    assert.equal(rollback(earlier, { ...peerDirectory, disks: new Map() })?.fenceReason, 'earlier_copy')
    assert.equal(refusal({ ...earlier, disk: 78 }, receiver)?.fenceReason, 'other_disk')
    assert.equal(
      refusal(earlier, receiver),
      undefined,
      'it is a member: this is also checked for hellos that were accepted before',
    )
  })

  it('is not judged by its founding id before both sides know theirs', () => {
    assert.equal(refusal({ ...hello, foundingId: 0 }, receiver), undefined)
    assert.equal(
      refusal(hello, { ...receiver, peerDirectory: { ...peerDirectory, foundingId: 0 } }),
      undefined,
    )
  })

  it('of a later version is welcome, and of a disk that nobody has named yet', () => {
    assert.equal(refusal({ ...hello, level: 9, from: 3, disk: 5 }, receiver), undefined)
  })

  it('of an unknown node is welcome if that knows newer members: it may lead us by a log we have yet to see', () => {
    assert.equal(refusal({ ...hello, from: 9, configIndex: 6 }, receiver), undefined)
  })

  it('of an unknown node is refused as long as there is a leader, whatever it knows', () => {
    const led = { ...receiver, peerDirectory: { ...receiver.peerDirectory, isLed: true } }
    assert.match(refusal({ ...hello, from: 9, configIndex: 6 }, led)?.reason ?? '', /node 9 is not a member/)
  })

  it('of anybody of its cluster is welcome to a node that is not a member: who else could tell it', () => {
    const joining = { ...receiver, self: 4 }
    assert.equal(refusal({ ...hello, from: 9, to: 4, configIndex: 0 }, joining), undefined)
    assert.match(
      refusal({ ...hello, from: 9, to: 4, clusterId: 'green' }, joining)?.reason ?? '',
      /of cluster 'green'/,
    )
  })

  it('with an address that nobody can dial is none', () => {
    assert.throws(() => decodeHello(encodeHello({ ...hello, address: 'unix:socket' })), FrameError)
  })

  it('that is too large is not even read', () => {
    assert.throws(() => decodeHello(encodeHello({ ...hello, clusterId: 'x'.repeat(2_000) })), FrameError)
  })
})

function decodesOrRefuses(frame: Uint8Array): void {
  try {
    decodeItems(frame)
  } catch (error) {
    assert.ok(error instanceof FrameError, String(error))
  }
}
