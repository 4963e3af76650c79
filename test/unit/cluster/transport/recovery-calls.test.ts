import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { afterEach, describe, it } from 'node:test'
import { pino } from 'pino'
import { pack } from '../../../../src/cluster/transport/frame.js'
import { writeRecoveryRequest } from '../../../../src/cluster/transport/generated.js'
import { EMPTY_PEER_DIRECTORY, encodeHello } from '../../../../src/cluster/transport/hello.js'
import {
  PeerIdentity,
  RecoveryPeer,
  RecoveryPeerError,
  RecoveryServer,
} from '../../../../src/cluster/transport/index.js'
import { DamagedLogError } from '../../../../src/replica/ports/disk-errors.js'
import type { LogPosition } from '../../../../src/replica/ports/log-store.js'
import type { IntactParts } from '../../../../src/replica/ports/node-disk.js'
import type { SnapshotChunk } from '../../../../src/replica/ports/snapshot.js'
import { rawPeer } from './raw-peer.js'
import { addressesFor, Station, stopStations } from './station.js'

const PLAIN = new PeerIdentity(undefined, 'blue')
const START = { index: 7, term: 2, config: { voters: [1, 2, 3], outgoing: [], learners: [4] } }
const SILENT = pino({ level: 'silent' })

/** Fault 31: a node gives its peers what is intact on its disk. */
describe('a recovery request', { timeout: 20_000 }, () => {
  const closing: (() => unknown)[] = []

  afterEach(async () => {
    for (const close of closing.splice(0)) await close()
    await stopStations()
  })

  /** The disk of node 2, in its first incarnation after a repair. */
  class Parts implements IntactParts {
    readonly requested: LogPosition[] = []
    opened = 0
    readonly #changes = new EventEmitter()

    async logUpTo(last: LogPosition): Promise<Uint8Array[]> {
      this.requested.push(last)
      return [new Uint8Array([1, 2]), new Uint8Array()]
    }

    async openCheckpoint() {
      this.opened++
      const chunk = async (sequence: number): Promise<SnapshotChunk> => ({
        sequence,
        isLast: sequence === 1,
        data: new Uint8Array(300_000).fill(sequence + 1),
      })
      const close = async (): Promise<void> => {
        this.opened--
        this.#changes.emit('change')
      }
      return { start: START, chunk, close }
    }

    async until(condition: () => boolean): Promise<void> {
      while (!condition()) await once(this.#changes, 'change')
    }
  }

  async function listen(parts: IntactParts, logger = SILENT): Promise<string> {
    const address = (await addressesFor(1)).get(1)!
    const recovery = new RecoveryServer({ clusterId: 'blue', identity: PLAIN, self: 1_002, parts, logger })
    const server = await recovery.listen(address)
    closing.push(() => server.close())
    return address
  }

  async function connect(address: string, who = {}): Promise<RecoveryPeer> {
    const peer = await RecoveryPeer.connect({
      clusterId: 'blue',
      identity: PLAIN,
      from: 1,
      to: 2,
      address,
      ...who,
    })
    closing.push(() => peer.close())
    return peer
  }

  it('reads entries and the checkpoint of a peer, whatever its incarnation is', async () => {
    const parts = new Parts()
    const peer = await connect(await listen(parts))
    assert.deepEqual(await peer.logUpTo({ index: 9, term: 3 }), [new Uint8Array([1, 2]), new Uint8Array()])
    assert.deepEqual(parts.requested, [{ index: 9, term: 3 }])
    const checkpoint = await peer.openCheckpoint()
    assert.deepEqual(checkpoint?.start, START)
    for (const sequence of [0, 1]) {
      const { isLast, data } = await checkpoint!.chunk(sequence)
      assert.deepEqual([isLast, data.length, data[0]], [sequence === 1, 300_000, sequence + 1])
    }
    await peer.openCheckpoint()
    assert.equal(parts.opened, 1, 'one at a time')
    peer.close()
    await parts.until(() => parts.opened === 0)
  })

  it('is refused if the peer is of another cluster, looks for another node, or is the same node', async () => {
    const address = await listen(new Parts())
    await assert.rejects(connect(address, { clusterId: 'red' }), /you are of cluster 'red'/)
    await assert.rejects(connect(address, { to: 3 }), /you look for node 3, and this is node 2/)
    await assert.rejects(connect(address, { from: 2 }), /both ends are node 2/)
  })

  it('is refused if it is malformed, too large or too early, or for a chunk without an open checkpoint', async () => {
    const parts = new Parts()
    parts.logUpTo = () => new Promise(() => undefined)
    const address = await listen(parts)
    const slow = pack(writeRecoveryRequest({ kind: 'log', last: START }))
    const hello = encodeHello(
      {
        clusterId: 'blue',
        from: 1,
        to: 2,
        address: '',
        configIndex: 0,
        level: 0,
        disk: 0,
        lastIndex: 0,
        foundingId: 0,
      },
      'recovery',
    )
    const frames: [Buffer[], RegExp][] = [
      [[Buffer.from('nonsense')], /7 extra bytes/],
      [[hello, slow, slow], /a request before the response/],
      [[hello, Buffer.alloc(2_000)], /the limit is 1024 bytes/],
      [[hello, Buffer.from([0x91, 0x09])], /unknown request 9/],
      [[hello, Buffer.from([0x92, 0x02, 0x01])], /malformed or unknown request 2/],
      [[hello, pack(writeRecoveryRequest({ kind: 'chunk', sequence: 0 }))], /no checkpoint is open/],
    ]
    for (const [sent, details] of frames) assert.match(await rawPeer(address, sent).ended, details)
  })

  it('fails for a damaged disk with the reason, and for a bug with an error in the log', async () => {
    const logged: { level: string; err?: { type: string }; reason?: string }[] = []
    const logger = pino(
      { formatters: { level: (level) => ({ level }) } },
      { write: (line) => logged.push(JSON.parse(line)) },
    )
    const failures = [new DamagedLogError('entry 9 is damaged'), new TypeError('x is not a function')]
    const parts = new Parts()
    parts.logUpTo = () => Promise.reject(failures.shift())
    const address = await listen(parts, logger)
    const last = { index: 9, term: 3 }
    await assert.rejects((await connect(address)).logUpTo(last), /entry 9 is damaged/)
    await assert.rejects((await connect(address)).logUpTo(last), RecoveryPeerError)
    assert.deepEqual(
      logged.map(({ level, err, reason }) => [level, err?.type ?? reason?.split(';')[0]]),
      [
        ['warn', 'entry 9 is damaged'],
        ['error', 'TypeError'],
        ['warn', 'x is not a function'],
      ],
    )
  })

  it('is served by a running node at its peer port', async () => {
    const addresses = await addressesFor(2)
    const station = new Station(2, addresses)
    await station.start()
    const peer = await connect(addresses.get(2)!)
    assert.deepEqual(await peer.logUpTo({ index: 1, term: 1 }), [])
    assert.equal(await peer.openCheckpoint(), undefined)
    await assert.rejects(connect(addresses.get(2)!, { clusterId: 'red' }), /you are of cluster 'red'/)
  })

  it('is refused once the peer has been removed, also on a connection from before', async () => {
    const addresses = await addressesFor(2)
    const address = addresses.get(2)!
    const station = new Station(2, addresses)
    await station.start()
    const peer = await connect(address)
    station.transport.update({ ...EMPTY_PEER_DIRECTORY, addresses: new Map([[2, address]]), isLed: true })
    await assert.rejects(connect(address), /node 1 is not a member/)
    await assert.rejects(peer.openCheckpoint(), /node 1 is not a member/)
  })

  it('rejects with a typed error if no node listens', async () => {
    await assert.rejects(connect((await addressesFor(1)).get(1)!), RecoveryPeerError)
  })

  it('rejects with a typed error if the peer stops', async () => {
    const address = (await addressesFor(1)).get(1)!
    const recovery = new RecoveryServer({
      clusterId: 'blue',
      identity: PLAIN,
      self: 2,
      parts: new Parts(),
      logger: SILENT,
    })
    const server = await recovery.listen(address)
    const peer = await connect(address)
    server.close()
    await assert.rejects(peer.logUpTo({ index: 9, term: 3 }), RecoveryPeerError)
    await assert.rejects(peer.logUpTo({ index: 9, term: 3 }), /the peer closed the connection/)
  })
})
