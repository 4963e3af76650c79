import assert from 'node:assert/strict'
import { Socket } from 'node:net'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { FRAME, frame, invalidHeaders, RawHttp2, whole } from '../../../scripts/attack/raw-http2.js'
import { PortConnection } from '../../../src/platform/port/connection.js'
import { type InputLane, InputQueue } from '../../../src/platform/port/input-queue.js'
import { TURN_BUDGET_MS } from '../../../src/platform/work-queue.js'
import { until } from '../../service/one-node.js'
import { placesFor, portsForTests, roomFor } from './test-port.js'

const LISTEN = '/test.Port/Listen'
const MESSAGE = frame(FRAME.data, 0, 1, whole(Buffer.from('1')))
const portWith = portsForTests()

describe('the input queue', { timeout: 60_000 }, () => {
  it('gives each lane its budget in each turn, new data first, and counts the events of a step', async () => {
    let nowMs = 0
    const queue = new InputQueue(() => nowMs)
    const done: InputLane[] = []
    for (const lane of ['backlog', 'new'] as const)
      for (let k = 0; k < 3; k++)
        queue.add('a', lane, () => {
          done.push(lane)
          process.nextTick(() => (nowMs += TURN_BUDGET_MS / 2))
        })
    await turn()
    assert.deepEqual(done.splice(0), ['new', 'new', 'backlog', 'backlog'])
    await turn()
    assert.deepEqual(done, ['new', 'backlog'])
    assert.equal(queue.spentMs, nowMs)
  })

  it('lets the steps of a user pass the slow ones of another in the same lane', async () => {
    const port = await portWith()
    port.stepMs = 0
    const done: string[] = []
    const add = (user: string, ms: number): void => {
      const connection = new PortConnection(new Socket(), 0, true)
      connection.nameUser(user)
      port.connections.scheduleInput(connection, 'backlog', () => {
        done.push(user)
        port.spend(ms)
      })
    }
    for (let k = 0; k < 100; k++) add('slow', 1)
    for (let k = 0; k < 3; k++) add('fast', 0)
    await until(() => done.length === 103)
    assert.equal(done.lastIndexOf('fast'), 4)
  })

  it('passes on the messages of a client within a few turns, however many others have data waiting', async () => {
    const count = 50
    const connections = placesFor(count + 1)
    const port = await portWith({ ...connections, ...roomFor(count) })
    const client = await RawHttp2.open(port.address)
    client.socket.setNoDelay()
    client.write(client.call(LISTEN), MESSAGE)
    await until(() => port.messages === 1)
    const others = await Promise.all(Array.from({ length: count }, () => RawHttp2.open(port.address)))
    for (const other of others) other.write(...invalidHeaders(1, [9_000]))
    const isRead = (raw: RawHttp2) => port.connectionOf(raw)?.socket.bytesRead === raw.socket.bytesWritten
    while (!others.every(isRead)) await turn()
    for (let k = 0; k < 2 * count; k++) await turn()

    for (let sent = 2; sent <= 10; sent++) {
      client.write(MESSAGE)
      for (let turns = 0; turns < count / 2 && port.messages < sent; turns++) await turn()
      assert.equal(port.messages, sent)
    }
    assert.ok(others.every((raw) => port.connectionOf(raw)!.input!.heldBytes > 0))
  })

  it('does not use up the time for reading sockets', async (t) => {
    const port = await portWith()
    port.stepMs = 0
    port.onListen = (call) =>
      call.removeAllListeners('data').on('data', () => {
        port.messages++
        port.spend(TURN_BUDGET_MS)
      })
    const raws = await Promise.all([1, 2, 3].map(() => RawHttp2.open(port.address)))
    for (const raw of raws) raw.write(raw.call(LISTEN), MESSAGE)
    await until(() => port.messages === raws.length)
    const { mock } = t.mock.method(PortConnection.prototype, 'setReading')
    for (const raw of raws) raw.socket.setNoDelay().write(MESSAGE)
    await until(() => port.messages === 2 * raws.length)
    assert.equal(mock.callCount(), 0)
  })

  it('does not let headers pass as new data, however few they are', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    raw.write(raw.call(LISTEN), MESSAGE)
    await until(() => port.messages === 1)
    const runStep = port.holdInput()
    raw.write(MESSAGE, raw.call(LISTEN))
    await runStep()
    await until(() => port.messages === 2)
    assert.ok(port.connectionOf(raw)!.input!.heldBytes > 0)
    await runStep()
    await until(() => port.figures.calls === 2)
  })

  for (const how of ['end', 'resetAndDestroy'] as const)
    it(`gives the end of a connection a step in a lane of its own (${how})`, async (t) => {
      const port = await portWith()
      const raw = await RawHttp2.open(port.address)
      raw.write(raw.call(LISTEN), MESSAGE)
      await until(() => port.messages === 1)
      const { mock } = t.mock.method(port.connections, 'scheduleInput')
      raw.socket[how]()
      await until(() => port.figures.connections === 0)
      assert.equal(mock.calls.at(-1)!.arguments[1], 'end')
    })

  it('serves a new call before it frees the connections that others have closed', async () => {
    const count = 200
    const port = await portWith(placesFor(count + 1))
    port.stepMs = 0
    const raws = await Promise.all(Array.from({ length: count + 1 }, () => RawHttp2.open(port.address)))
    await until(() => raws.every(({ receivedBytes }) => receivedBytes > 0))
    const client = raws.pop()!
    let freed = 0
    const onFreed = (): void => {
      freed++
      port.spend(TURN_BUDGET_MS)
    }
    for (const raw of raws) {
      port.connectionOf(raw)!.socket.once('end', onFreed)
      raw.socket.end()
    }
    while (freed === 0) await turn()
    client.socket.setNoDelay().write(client.call(LISTEN))
    for (let sent = 1; sent <= 5; sent++) {
      client.write(MESSAGE)
      while (port.messages < sent) await turn()
    }
    assert.ok(freed < count / 4, `after ${freed} connections`)
    await until(() => port.figures.connections === 1)
  })

  it('passes on nothing of a connection that is being closed', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    await until(() => raw.receivedBytes > 0)
    const connection = port.connectionOf(raw)!
    port.connections.scheduleInput(connection, 'new', assert.fail)
    port.connections.closeAbusive(connection, 'a test')
    assert.equal(await raw.closed(10_000), true)
  })
})
