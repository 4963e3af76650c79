import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { Socket } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
import { FRAME, frame, initialWindow, PREFACE } from '../../../scripts/attack/raw-http2.js'
import { keyUpdates, tinyRecords } from '../../../scripts/attack/raw-tls.js'
import { PortConnection } from '../../../src/platform/port/connection.js'
import { READ_OVERHEAD_BYTES } from '../../../src/platform/port/paced-input.js'
import type { TlsInput } from '../../../src/platform/port/tls-input.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { portsForTests } from './test-port.js'

const portWith = portsForTests()

async function securePort(t: TestContext, connectionsMax: number) {
  const certificates = await TestCertificates.create()
  t.after(() => rm(certificates.root, { recursive: true }))
  return await portWith(
    { connectionsMax, connectionsPerAddressMax: connectionsMax },
    {
      credentials: new CredentialFiles(await certificates.issue()),
      refusalWithoutCertificate: () => undefined,
    },
  )
}

/** Clients whose records have arrived while TLS was paused, as it is when HTTP does not read. `updates`: records of each, which must fit in two reads. */
async function pausedClients(t: TestContext, count: number, updates: number) {
  const port = await securePort(t, count)
  const clients = await Promise.all(Array.from({ length: count }, () => keyUpdates(port.address, updates)))
  const passed: (Buffer | null)[] = []
  const inputs: TlsInput[] = []
  for (const { socket, records } of clients) {
    t.after(() => socket.destroy())
    const connection = port.connectionOf({ socket })!
    await until(() => connection.session !== undefined && socket.writableLength === 0)
    const input = connection.tlsInput as TlsInput
    // Only the test resumes it.
    t.mock.method(input.pause(), 'resume', () => input)
    const push = input.push.bind(input)
    input.push = (piece: Buffer | null) => passed.push(piece) > 0 && push(piece)
    const { bytesRead } = connection.socket
    socket.write(records)
    await until(() => connection.socket.bytesRead === bytesRead + records.length)
    inputs.push(input)
  }
  const resume = (): void => {
    t.mock.restoreAll()
    for (const input of inputs) input.resume()
  }
  return { port, clients, inputs, passed, resume }
}

describe('records that arrive while TLS is paused', { timeout: 60_000 }, () => {
  it('are decrypted in many turns when all connections resume together', async (t) => {
    const { clients, passed, resume } = await pausedClients(t, 20, 300)
    const all = clients.length * clients[0]!.records.length
    const decrypted = (): number => passed.reduce((bytes, piece) => bytes + piece!.length, 0)
    assert.equal(decrypted(), 0)
    resume()
    for (let before = 0; before < all; before = decrypted()) {
      await new Promise(setImmediate)
      assert.ok(decrypted() - before < all / 4, `${decrypted() - before} of ${all} bytes in one turn`)
    }
  })

  it('do not wait for the backlog of others if they are few', async (t) => {
    const { port, passed, resume } = await pausedClients(t, 1, 2)
    const other = new PortConnection(new Socket(), 0, true)
    let passedBefore: number | undefined
    for (let k = 0; k < 20; k++) port.connections.scheduleInput(other, 'backlog', () => undefined)
    port.connections.scheduleInput(other, 'backlog', () => (passedBefore = passed.length))
    resume()
    await until(() => passedBefore !== undefined)
    assert.equal(passedBefore, 1)
  })

  it('are dropped with their connection, without an orderly end, if the client closes it', async (t) => {
    const { port, clients, inputs, passed } = await pausedClients(t, 1, 10)
    const { mock } = t.mock.method(port.connections, 'scheduleInput')
    clients[0]!.socket.end()
    await until(() => inputs[0]!.destroyed)
    assert.deepEqual(passed, [])
    assert.equal(mock.calls[0]?.arguments[1], 'end')
  })
})

describe('records of one byte', { timeout: 60_000 }, () => {
  it('wait as a few pieces, and arrive in order', async (t) => {
    const port = await securePort(t, 1)
    const pings = Array.from({ length: 100 }, (_, k) => Buffer.from(`ping ${k}`.padEnd(8)))
    const data = [PREFACE, initialWindow(0), ...pings.map((ping) => frame(FRAME.ping, 0, 0, ping))]
    const { socket, tls, records } = await tinyRecords(port.address, Buffer.concat(data))
    t.after(() => socket.destroy())
    const { input } = port.connectionOf({ socket })!
    let received = ''
    tls.on('data', (bytes) => (received += bytes))
    let heldBytesMax = 0
    const schedule = port.connections.scheduleInput.bind(port.connections)
    port.connections.scheduleInput = (connection, lane, step) =>
      schedule(connection, lane, () => {
        heldBytesMax = Math.max(heldBytesMax, input!.heldBytes)
        step()
      })
    socket.write(records)
    await until(() => received.includes(String(pings.at(-1))))
    assert.deepEqual(received.match(/ping .../g), pings.map(String))
    assert.ok(heldBytesMax > 0 && heldBytesMax < 16 * READ_OVERHEAD_BYTES, `${heldBytesMax} bytes`)
  })
})
