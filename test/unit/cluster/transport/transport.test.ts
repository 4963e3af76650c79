import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { afterEach, describe, it } from 'node:test'
import type { Message, NodeId } from '../../../../raft/index.js'
import { encodeItems } from '../../../../src/cluster/transport/codec.js'
import { pack } from '../../../../src/cluster/transport/frame.js'
import { FRAME_TYPE, FrameReader, withHeader } from '../../../../src/cluster/transport/frame-reader.js'
import { encodeHello, encodeWelcome } from '../../../../src/cluster/transport/hello.js'
import {
  BUFFER_BYTES_MAX,
  FRAME_BYTES,
  FRAME_BYTES_MAX,
  PING_MS,
  SILENT_PINGS_MAX,
} from '../../../../src/cluster/transport/limits.js'
import type { Clock } from '../../../../src/platform/clock.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { portOf } from '../../../../src/platform/dns/names.js'
import { ListenError } from '../../../../src/platform/net/listen.js'
import type { PeerItem } from '../../../../src/replica/ports/transport.js'
import { rawPeer } from './raw-peer.js'
import { addressesFor, commit, Station, stopStations } from './station.js'

/** All tests use real loopback sockets, and wait for events only. */
const TIMEOUT = { timeout: 20_000 }

const closing: (() => void)[] = []

afterEach(async () => {
  await stopStations()
  for (const close of closing.splice(0)) close()
})

async function stations(count: number): Promise<Station[]> {
  const addresses = await addressesFor(count)
  const all = [...addresses.keys()].map((id) => new Station(id, addresses))
  await Promise.all(all.map((station) => station.start()))
  const others = (k: number) => [...addresses.keys()].filter((id) => id !== k + 1)
  await Promise.all(all.flatMap((station, k) => others(k).map((id) => station.connectedTo(id))))
  return all
}

function forward(bytes: number, first = 1): PeerItem {
  return {
    kind: 'forward',
    batch: { origin: 1, first, count: 1, commands: new Uint8Array(bytes).fill(first) },
  }
}

/** Without an address, so that the nodes only dial peers that they know. */
function hello(clusterId: string, from: NodeId, to: NodeId, configIndex = 0, address = ''): Buffer {
  const disk = { level: 1, disk: from, lastIndex: 0, foundingId: 0 }
  return encodeHello({ clusterId, from, to, address, configIndex, ...disk })
}

describe('the transport', TIMEOUT, () => {
  it('delivers items in order, in both directions at once, with their sender', async () => {
    const [one, two] = (await stations(2)) as [Station, Station]
    for (let n = 0; n < 3_000; n++) {
      one.transport.send(2, commit(n))
      two.transport.send(1, commit(10_000 + n))
      if (n % 100 === 0) await new Promise(setImmediate)
    }
    await Promise.all([
      one.until(() => one.items.length === 3_000),
      two.until(() => two.items.length === 3_000),
    ])
    assert.deepEqual(
      two.items,
      Array.from({ length: 3_000 }, (_, n) => ({ from: 1, item: commit(n) })),
    )
    assert.deepEqual(
      one.items,
      Array.from({ length: 3_000 }, (_, n) => ({ from: 2, item: commit(10_000 + n) })),
    )
  })

  it('connects each of three nodes with the two others', async () => {
    const all = await stations(3)
    all[0]!.transport.send(2, commit(2))
    all[0]!.transport.send(3, commit(3))
    await Promise.all([
      all[1]!.until(() => all[1]!.items.length > 0),
      all[2]!.until(() => all[2]!.items.length > 0),
    ])
    assert.deepEqual(all[2]!.items, [{ from: 1, item: commit(3) }])
    assert.deepEqual([...all[1]!.transport.connected()], [1, 3])
  })

  it('divides the items of one turn into frames, and sends an item that is larger than a frame', async () => {
    const [one, two] = (await stations(2)) as [Station, Station]
    const message: Message = {
      kind: 'append_entries',
      term: 3,
      prevIndex: 9,
      prevTerm: 2,
      commit: 9,
      round: 4,
      entries: [1, 2, 3].map((k) => ({ index: 9 + k, term: 3, payload: new Uint8Array(1_500_000).fill(k) })),
    }
    const sent: PeerItem[] = [
      { kind: 'raft', message },
      ...Array.from({ length: 20 }, (_, k) => forward(300_000, k + 1)),
    ]
    for (const item of sent) one.transport.send(2, item)
    await two.until(() => two.items.length === sent.length)
    assert.deepEqual(
      two.items.map(({ item }) => item),
      sent,
    )
  })

  it('drops items for an unknown node, for itself, and for a peer that does not run', async () => {
    const station = new Station(1, await addressesFor(2))
    await station.start()
    for (const to of [1, 2, 9]) station.transport.send(to, commit(1))
    assert.deepEqual([...station.transport.connected()], [])
    assert.deepEqual(station.items, [])
  })

  it('reports a port that is in use, with the remedy', async () => {
    const addresses = await addressesFor(1)
    await new Station(1, addresses).start()
    await assert.rejects(new Station(1, addresses).start(), (error) => {
      assert.ok(error instanceof ListenError)
      assert.match(
        error.message,
        new RegExp(`${addresses.get(1)}.*stop that process, or choose another port`),
      )
      return true
    })
  })

  it('delivers and reports nothing after it was stopped', async () => {
    const [one, two] = (await stations(2)) as [Station, Station]
    const before = [...one.events]
    await one.transport.stop()
    await two.until(() => two.events.at(-1) === 'disconnected 1')
    assert.deepEqual(one.events, before)
    assert.deepEqual([...one.transport.connected()], [])
  })
})

describe('a connection', TIMEOUT, () => {
  const refused: [string, Buffer, RegExp][] = [
    ['of another cluster', hello('green', 2, 1), /check cluster.id and the peer addresses/],
    [
      'of another version',
      pack([7, 'blue', 2, 1, '', 0, 1, 2, 0, 0, 'replication', '', 0, 0, false, 'more']),
      /run versions that are compatible/,
    ],
    ['of an unknown node', hello('blue', 9, 1), /not a member as far as node 1 knows/],
    ['of the same node', hello('blue', 1, 1), /a number of its own/],
    ['for another node', hello('blue', 2, 3), /this is node 1/],
    ['without a hello', Buffer.from('hello?'), /malformed frame/],
    ['with a large first frame', Buffer.alloc(2_000), /the limit is 1024 bytes/],
  ]
  for (const [which, hello, details] of refused) {
    it(`${which} is refused and logged, and nothing of it is delivered`, async () => {
      const addresses = await addressesFor(2)
      const station = new Station(1, addresses)
      await station.start()
      const { ended } = rawPeer(addresses.get(1)!, [hello, encodeItems([commit(1)])])
      assert.match(await ended, details)
      assert.deepEqual(station.items, [])
      assert.ok(station.logged.some((line) => details.test(line)))
    })
  }

  it('that sends nothing is ended', async () => {
    const { clock, fire } = clockByHand()
    const addresses = await addressesFor(1)
    await new Station(1, addresses, 'blue', clock).start()
    const { ended } = rawPeer(addresses.get(1)!, [])
    while (!fire(PING_MS)) await new Promise(setImmediate)
    for (let k = 0; k < SILENT_PINGS_MAX; k++) fire(PING_MS)
    assert.match(await ended, /closed the connection|ECONNRESET|EPIPE/)
  })

  it('that was refused is logged with the reason at its own end, too', async () => {
    const addresses = await addressesFor(2)
    const blue = new Station(1, addresses)
    const green = new Station(2, addresses, 'green')
    await blue.start()
    await green.start()
    await green.until(() =>
      green.logged.some((line) => /you are of cluster 'green', and node 1 is of cluster 'blue'/.test(line)),
    )
    assert.deepEqual(green.events, [])
  })

  it('of another protocol does not affect the peers', async () => {
    const [one, two] = (await stations(2)) as [Station, Station]
    const addresses = [...two.logged].map((line) => JSON.parse(line).address as string).filter(Boolean)
    for (const garbage of [
      'GET / HTTP/1.1\r\n\r\n',
      '\0'.repeat(5_000),
      `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${'\xff'.repeat(5_000)}`,
    ]) {
      const [host, port] = addresses[0]!.split(':') as [string, string]
      const socket = connect(Number(port), host)
      socket.on('error', () => {})
      socket.end(garbage, 'latin1')
      socket.resume()
      await once(socket, 'close')
    }
    two.transport.send(1, commit(5))
    await one.until(() => one.items.length === 1)
    assert.deepEqual(one.events, ['connected 2'])
  })
})

describe('a peer', TIMEOUT, () => {
  it('that does not run is dialled again, soon at first, then at most once a second', async () => {
    const { clock, fire } = clockByHand()
    const station = new Station(1, await addressesFor(2), 'blue', clock)
    await station.start()
    for (const delayMs of [37.5, 75, 150, 300, 600, 750, 750, 750]) {
      while (!fire(delayMs)) await new Promise(setImmediate)
    }
    assert.deepEqual(station.events, [])
    assert.equal(station.logged.length, 1, 'the reason is logged once')
  })

  it('whose address is invalid is reported like one that does not run', async () => {
    const station = new Station(1, new Map([...(await addressesFor(1)), [2, 'localhost:99999']]))
    await station.start()
    await station.until(() => /the address is not host:port/.test(station.logged.join()))
  })

  it('that connects is dialled at once, however long the backoff is', async () => {
    const addresses = await addressesFor(2)
    // Its backoff never ends.
    const station = new Station(1, addresses, 'blue', clockByHand().clock)
    await station.start()
    await station.until(() => station.logged.length === 1)
    await new Station(2, addresses).start()
    await station.connectedTo(2)
  })

  it('that sends a malformed frame is disconnected, and nothing of the frame is delivered', async () => {
    const addresses = await addressesFor(2)
    const station = new Station(1, addresses)
    await station.start()
    const half = pack([1, [5, 1, 7], [5, 1, -7]])
    const { ended } = rawPeer(addresses.get(1)!, [hello('blue', 2, 1), half, encodeItems([commit(8)])])
    assert.match(await ended, /malformed or unknown item 5/)
    assert.deepEqual(station.items, [])
    rawPeer(addresses.get(1)!, [hello('blue', 2, 1), encodeItems([commit(9)])])
    await station.until(() => station.items.length === 1)
    assert.deepEqual(station.items, [{ from: 2, item: commit(9) }])
  })

  it('that breaks the protocol is disconnected with the reason, and may connect again; it is logged once', async () => {
    const [one, two] = (await stations(2)) as [Station, Station]
    const refusals = () => one.logged.filter((line) => /node 2 breaks the protocol/.test(line))
    for (let time = 1; time <= 3; time++) {
      one.transport.closeInbound(2, `it leads in term ${time}, and so does node 1`)
      await two.until(() => two.events.filter((event) => event === 'disconnected 1').length === time)
      await two.connectedTo(1)
    }
    assert.equal(refusals().length, 1)
    assert.ok(two.logged.some((line) => /node 2 breaks the protocol: it leads in term 1/.test(line)))
    one.transport.closeInbound(9, 'it is not there')
  })

  it('that opens a second connection is read from that one, and the first is closed', async () => {
    const addresses = await addressesFor(2)
    const station = new Station(1, addresses)
    await station.start()
    const older = rawPeer(addresses.get(1)!, [hello('blue', 2, 1)])
    await older.welcomed
    const newer = rawPeer(addresses.get(1)!, [hello('blue', 2, 1)])
    await newer.welcomed
    older.socket.send(encodeItems([commit(1)]))
    assert.match(await older.ended, /a newer connection/)
    newer.socket.send(encodeItems([commit(2)]))
    await station.until(() => station.items.length === 1)
    assert.deepEqual(station.items, [{ from: 2, item: commit(2) }])
  })

  it('that is killed is reported at once, and connected again when it runs', async () => {
    const addresses = await addressesFor(2)
    const station = new Station(1, addresses)
    await station.start()
    let other = peerProcess(addresses)
    await station.acceptedBy(2)
    const killedAt = performance.now()
    other.kill('SIGKILL')
    await station.until(() => station.events.length === 2)
    const noticedMs = performance.now() - killedAt
    assert.ok(noticedMs < 500, `noticed after ${noticedMs} ms`)
    other = peerProcess(addresses)
    await station.until(() => station.events.length === 3)
    assert.deepEqual(station.events, ['connected 2', 'disconnected 2', 'connected 2'])
    station.transport.send(2, commit(77))
    await station.until(() => station.items.length === 1)
    assert.deepEqual(station.items, [{ from: 2, item: commit(77) }], 'it came back as it was sent')
  })

  it('that does not read is sent no more than the buffer holds, and continues from there when it reads again', async () => {
    const addresses = await addressesFor(2)
    const deaf = await deafServer(addresses.get(2)!)
    const station = new Station(1, addresses)
    await station.start()
    await station.acceptedBy(2)
    for (let turn = 0; turn < 400; turn++) {
      station.transport.send(2, forward(256 * 1024))
      await new Promise(setImmediate)
    }
    assert.ok(station.logged.some((line) => /messages are dropped until it drains/.test(line)))
    deaf.readAgain()
    while (deaf.smallFrames === 0) {
      station.transport.send(2, commit(1))
      await new Promise(setImmediate)
    }
    assert.ok(deaf.largestFrame < FRAME_BYTES + 257 * 1024, `a frame of ${deaf.largestFrame} bytes`)
    const heldBytes = deaf.bytes
    assert.ok(heldBytes > BUFFER_BYTES_MAX / 2, `${heldBytes} bytes were held`)
    // The kernel has held some of them.
    assert.ok(
      heldBytes < 3 * BUFFER_BYTES_MAX,
      `${heldBytes} bytes were held of the ${400 * 256 * 1024} sent`,
    )
    assert.deepEqual(station.events, ['connected 2'])
  })

  const welcome = withHeader(FRAME_TYPE.data, encodeWelcome())
  for (const [which, answer, reason] of [
    ['with more than its welcome', Buffer.concat([welcome, welcome]), /no data may follow the welcome/],
    ['with a long reason', withHeader(FRAME_TYPE.close, Buffer.alloc(5_000)), /the limit is 4096 bytes/],
  ] as const)
    it(`that answers ${which} is disconnected`, async () => {
      const addresses = await addressesFor(2)
      const server = createServer((socket) =>
        socket
          .on('error', () => {})
          .resume()
          .end(answer),
      )
      closing.push(() => server.close())
      await once(server.listen(portOf(addresses.get(2)!), '127.0.0.1'), 'listening')
      const station = new Station(1, addresses)
      await station.start()
      await station.until(() => station.logged.some((line) => line.includes("can't connect")))
      assert.match(station.logged.join(), reason)
    })

  it('that does not respond to a ping is disconnected', async () => {
    const { clock, fire } = clockByHand()
    const addresses = await addressesFor(2)
    await deafServer(addresses.get(2)!)
    const station = new Station(1, addresses, 'blue', clock)
    await station.start()
    await station.acceptedBy(2)
    for (let k = 0; k < 4; k++) station.transport.send(2, forward(1024 * 1024))
    for (let k = 0; k < SILENT_PINGS_MAX; k++) fire(PING_MS)
    assert.deepEqual(station.events, ['connected 2'])
    assert.ok(fire(PING_MS))
    assert.deepEqual(station.events, ['connected 2', 'disconnected 2'])
    station.transport.send(2, commit(1))
    assert.deepEqual([...station.transport.connected()], [])
  })
})

/** Timers go off when the test says so; the event loop is the real one. */
function clockByHand(): { clock: Clock; fire: (delayMs: number) => boolean } {
  const timers = new Set<{ delayMs: number; action: () => void }>()
  const clock: Clock = {
    ...systemClock,
    after(delayMs, action) {
      const timer = { delayMs, action }
      timers.add(timer)
      return { cancel: () => timers.delete(timer) }
    },
  }
  const fire = (delayMs: number) => {
    const due = [...timers].filter((timer) => timer.delayMs === delayMs)
    for (const timer of due) {
      timers.delete(timer)
      timer.action()
    }
    return due.length > 0
  }
  return { clock, fire }
}

/** Accepts a peer, and then reads nothing until the test lets it. */
class DeafServer {
  bytes = 0
  largestFrame = 0
  smallFrames = 0
  #socket: Socket | undefined

  accept(socket: Socket): void {
    this.#socket = socket
    closing.push(() => socket.destroy())
    socket.on('error', () => {})
    socket.once('data', () => socket.pause().write(withHeader(FRAME_TYPE.data, encodeWelcome())))
  }

  readAgain(): void {
    const reader = new FrameReader(FRAME_BYTES_MAX)
    this.#socket!.resume().on('data', (piece) =>
      reader.read(piece, (type, { length }) => {
        this.bytes += length
        this.largestFrame = Math.max(this.largestFrame, length)
        if (type === FRAME_TYPE.data && length < 1_000) this.smallFrames++
      }),
    )
  }
}

async function deafServer(address: string): Promise<DeafServer> {
  const deaf = new DeafServer()
  const server = createServer((socket) => deaf.accept(socket))
  closing.push(() => server.close())
  await once(server.listen(portOf(address), '127.0.0.1'), 'listening')
  return deaf
}

/** Node 2 in a process of its own; it sends everything back. */
function peerProcess(addresses: ReadonlyMap<NodeId, string>) {
  const module = (path: string) => JSON.stringify(new URL(path, import.meta.url).href)
  const script = `
    import { pino } from 'pino'
    import { EMPTY_PEER_DIRECTORY } from ${module('../../../../src/cluster/transport/hello.js')}
    import { PeerTransport } from ${module('../../../../src/cluster/transport/index.js')}
    import { systemClock } from ${module('../../../../src/platform/clock.js')}
    const peers = new Map(${JSON.stringify([...addresses])})
    const logger = pino({ level: 'silent' })
    const transport = new PeerTransport({ self: 2, clusterId: 'blue', address: peers.get(2), listen: peers.get(2), connectionsMax: 8, roundTripMsMax: 20, level: 1, disk: 2, clock: systemClock, random: Math.random, logger })
    transport.update({ ...EMPTY_PEER_DIRECTORY, addresses: peers })
    // An echo would be dropped until this side's own connection is welcomed.
    const connected = Promise.withResolvers()
    await transport.start({ onItem: (from, item) => connected.promise.then(() => transport.send(from, item)), onConnected: connected.resolve, onDisconnected() {}, onHello() {}, onGreeted() {}, onFencedOff() {}, remember() {}, lastIndex: () => 0 })`
  const process_ = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  closing.push(() => process_.kill('SIGKILL'))
  return process_
}
