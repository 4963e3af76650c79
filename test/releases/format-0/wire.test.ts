import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer } from 'node:http2'
import * as net from 'node:net'
import { describe, it } from 'node:test'
import { FrameReader } from '../../../src/cluster/transport/frame-reader.js'

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server.address().port
}

const assertUpgrade = (bytes) =>
  assert.throws(() => new FrameReader(1024).read(bytes, assert.fail), /upgrade all nodes/)

describe('a peer of format 0, which speaks gRPC', () => {
  it('is refused with "upgrade" if it connects', async (t) => {
    const server = net.createServer()
    const client = connect(`http://127.0.0.1:${await listen(server)}`).on('error', () => {})
    const [socket] = await once(server, 'connection')
    t.after(() => [client.destroy(), socket.destroy(), server.close()])
    assertUpgrade((await once(socket, 'data'))[0])
  })

  it('is refused with "upgrade" if it accepts', async (t) => {
    const server = createServer({ settings: { maxConcurrentStreams: 4 } })
    const socket = net.connect(await listen(server), '127.0.0.1')
    t.after(() => [socket.destroy(), server.close()])
    assertUpgrade((await once(socket, 'data'))[0])
  })
})
