import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, describe, it } from 'node:test'
import { encodeItems } from '../../../../src/cluster/transport/codec.js'
import { FRAME_TYPE, FrameReader, withHeader } from '../../../../src/cluster/transport/frame-reader.js'
import { encodeHello, encodeWelcome } from '../../../../src/cluster/transport/hello.js'
import {
  HELLO_MS,
  OPEN_PINGS_MAX,
  PING_MS,
  SILENT_PINGS_MAX,
} from '../../../../src/cluster/transport/limits.js'
import { portOf } from '../../../../src/platform/dns/names.js'
import { FakeClock } from '../../../support/fake-clock.js'
import fc from '../../../support/fast-check.js'
import { rawPeer } from './raw-peer.js'
import { addressesFor, commit, Station, stopStations } from './station.js'

const NOTHING = Buffer.alloc(0)
const PING = withHeader(FRAME_TYPE.ping, NOTHING)
const HELLO = encodeHello({
  clusterId: 'blue',
  from: 2,
  to: 1,
  address: '',
  configIndex: 0,
  level: 1,
  disk: 2,
  lastIndex: 0,
  foundingId: 0,
})

afterEach(stopStations)

it('finds the same frames however the bytes are divided', async () => {
  const frames = fc.array(
    fc.tuple(
      fc.integer({ min: 1, max: 4 }),
      fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    ),
  )
  await fc.assert(
    fc.property(
      frames,
      fc.iterator(fc.integer({ min: 1, max: 30 }), { minLength: Infinity }),
      (sent, lengths) => {
        const reader = new FrameReader(100)
        const found: unknown[] = []
        for (let rest = Buffer.concat(sent.map((frame) => withHeader(...frame))); rest.length > 0;) {
          const length = lengths.next().value
          reader.read(rest.subarray(0, length), (...frame) => found.push(frame))
          rest = rest.subarray(length)
        }
        assert.deepEqual(found, sent)
        assert.equal(reader.bufferedBytes, 0)
      },
    ),
  )
})

describe('the peer port', { timeout: 20_000 }, () => {
  async function open() {
    const addresses = await addressesFor(2)
    const clock = new FakeClock()
    const station = new Station(1, addresses, 'blue', clock)
    await station.start()
    const port = portOf(addresses.get(1)!)
    const socket = connect(port, '127.0.0.1')
      .on('error', () => undefined)
      .resume()
    return { clock, station, port, socket, closed: new Promise((resolve) => socket.once('close', resolve)) }
  }

  for (const [what, bytes, reason] of [
    ['a flood of pings', Buffer.concat(Array(1_000).fill(PING)), /too many pings/],
    ['a pong without a ping', withHeader(FRAME_TYPE.pong, NOTHING), /a pong without a ping/],
    ['a reason that is not one', withHeader(FRAME_TYPE.close, NOTHING), /malformed frame/],
    ['the header of a frame of 4 GiB', Buffer.from([1, 255, 255, 255, 255]), /the limit is 1024 bytes/],
    ['a TLS handshake that it does not expect', Buffer.from([22, 3, 1, 2, 0]), /all nodes use TLS or none/],
  ] as const) {
    it(`closes a connection after ${what}`, async () => {
      const { station, socket, closed } = await open()
      socket.write(bytes)
      await closed
      assert.match(station.logged.join(), reason)
    })
  }

  it('closes a connection that sends pings, but no hello', async () => {
    const { clock, station, socket, closed } = await open()
    socket.write(PING)
    await once(socket, 'data')
    await clock.pass(HELLO_MS + 1_000)
    await closed
    assert.match(station.logged.join(), /no request within/)
  })

  it('counts an incomplete frame, and closes its connection if the rest does not come', async () => {
    const { clock, station, socket, closed } = await open()
    socket.write(withHeader(FRAME_TYPE.data, HELLO))
    await once(socket, 'data')
    socket.write(withHeader(FRAME_TYPE.data, Buffer.alloc(1_000_000)).subarray(0, 100))
    while (station.transport.figures!.bufferedBytes !== 1_000_000) await new Promise(setImmediate)
    await clock.pass((SILENT_PINGS_MAX + 1) * PING_MS)
    await closed
    assert.equal(station.transport.figures!.bufferedBytes, 0)
  })

  it('keeps sending pings to a peer whose frame arrives byte by byte, until that stops', async () => {
    const { clock, station, socket, closed } = await open()
    socket.write(withHeader(FRAME_TYPE.data, HELLO))
    await once(socket, 'data')
    const frame = withHeader(FRAME_TYPE.data, encodeItems(Array.from({ length: 20 }, (_, k) => commit(k))))
    for (let k = 0; k < 2 * OPEN_PINGS_MAX; k++) {
      const [[received]] = await Promise.all([once(socket, 'data'), clock.pass(PING_MS)])
      assert.deepEqual(received, PING)
      await new Promise((written) => socket.setNoDelay().write(frame.subarray(k, k + 1), written))
      // The node reads it when this process polls its sockets next.
      for (const _ of [1, 2]) await new Promise(setImmediate)
    }
    socket.write(frame.subarray(2 * OPEN_PINGS_MAX))
    await station.until(() => station.items.length === 20)
    await clock.pass((SILENT_PINGS_MAX + 1) * PING_MS)
    await closed
  })

  it('is found by its host name', async () => {
    const { port } = await open()
    const { welcomed, ended } = rawPeer(`localhost:${port}`, [HELLO])
    assert.deepEqual(await Promise.race([welcomed, ended]), encodeWelcome())
  })
})
