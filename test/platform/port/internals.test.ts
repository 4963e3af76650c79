import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect as connectHttp2, createServer as createHttp2, type ServerHttp2Session } from 'node:http2'
import { type AddressInfo, connect, createServer, type Socket, type Server as TcpServer } from 'node:net'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import {
  interceptSessions,
  limitReads,
  readInPieces,
  setPeerAddress,
  setReading,
  stopReadingAhead,
} from '../../../src/platform/port/internals.js'
import { READ_BYTES_MAX } from '../../../src/platform/port/limits.js'
import { PacedInput, READ_OVERHEAD_BYTES } from '../../../src/platform/port/paced-input.js'

describe('the internals of gRPC and Node.js', () => {
  it('still have an HTTP/2 server with one listener for streams', () => {
    const server = new Server()
    const intercept = () => interceptSessions(server, () => undefined)
    assert.throws(intercept, /has other internals: its HTTP\/2 server/)
    server.createConnectionInjector(ServerCredentials.createInsecure())
    assert.equal(typeof intercept(), 'function')
    server.forceShutdown()
  })

  describe('with a socket', { timeout: 10_000 }, () => {
    let listening: TcpServer
    let client: Socket
    let accepted: Socket

    beforeEach(async () => {
      listening = createServer().listen(0, '127.0.0.1')
      await once(listening, 'listening')
      client = connect((listening.address() as AddressInfo).port, '127.0.0.1')
      ;[accepted] = (await once(listening, 'connection')) as [Socket]
    })

    afterEach(() => {
      client.destroy()
      accepted.destroy()
      listening.close()
    })

    it('still allow to stop reading it at once, in the middle of what has arrived', async () => {
      const BYTES = 1024 * 1024
      let count = 0
      accepted.on('data', ({ length }: Buffer) => {
        count += length
        setReading(accepted, false)
      })
      client.write(Buffer.alloc(BYTES))
      while (count === 0) await turn()
      for (let k = 0; k < 20; k++) await turn()
      assert.ok(count <= 64 * 1024, `${count} bytes`)
      while (count < BYTES) {
        setReading(accepted, true)
        await turn()
      }
    })

    it('do not start to read it if its reader has stopped', async () => {
      accepted.pause()
      client.write(Buffer.alloc(1024 * 1024))
      for (let k = 0; k < 100; k++) {
        await turn()
        setReading(accepted, true)
      }
      assert.ok(accepted.readableLength <= 64 * 1024, `${accepted.readableLength} bytes`)
      accepted.destroy()
      setReading(accepted, true)
    })

    const limits: [string, () => () => number][] = [
      [
        'by itself',
        () => {
          stopReadingAhead(accepted)
          return () => accepted.readableLength
        },
      ],
      [
        'for HTTP/2',
        () => {
          const input = new PacedInput(accepted, (_, step) => process.nextTick(step), assert.fail)
          return () => input.heldBytes / (1 + READ_OVERHEAD_BYTES)
        },
      ],
    ]
    for (const [how, limit] of limits)
      it(`still let it keep only a few tiny pieces while it is paused, ${how}`, async () => {
        const keptBytes = limit()
        let count = 0
        accepted.on('data', ({ length }: Buffer) => (count += length)).pause()
        client.setNoDelay()
        for (let k = 0; k < 200; k++) await new Promise((resolve) => client.write('x', resolve)).then(turn)
        assert.ok(keptBytes() < 50, `${keptBytes()} bytes`)
        accepted.resume()
        while (count < 200) await turn()
      })

    it('still let it be read in small pieces, to its end', async () => {
      const sent = randomBytes(1_000_000)
      const pieces: Buffer[] = []
      limitReads(accepted)
      accepted.on('data', (piece: Buffer) => pieces.push(piece))
      client.end(sent)
      await once(accepted, 'end')
      assert.ok(pieces.every(({ length }) => length <= READ_BYTES_MAX))
      assert.ok(Buffer.concat(pieces).equals(sent))
    })

    it('still let HTTP/2 read it as a stream, and name its client', async () => {
      const http2 = createHttp2()
      const began = once(http2, 'session')
      readInPieces(accepted)
      http2.emit('connection', accepted)
      const [session] = (await began) as [ServerHttp2Session]
      setPeerAddress(session, accepted)
      assert.equal(session.socket.remotePort, client.localPort)
      assert.equal(session.socket.remoteAddress, '127.0.0.1')
      let pieces = 0
      accepted.on('data', () => pieces++)
      const peer = connectHttp2('http://127.0.0.1', { createConnection: () => client })
      await once(session, 'remoteSettings')
      assert.ok(pieces > 0)
      peer.destroy()
    })
  })
})

const turn = (): Promise<void> => new Promise(setImmediate)
