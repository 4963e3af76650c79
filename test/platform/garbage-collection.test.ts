import assert from 'node:assert/strict'
import { once } from 'node:events'
import { afterEach, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { openSocket, RawHttp2 } from '../../scripts/attack/raw-http2.js'
import { observeFullCollections, tuneGarbageCollection } from '../../src/platform/garbage-collection.js'
import { parseBounded } from '../../src/service/bounded-json.js'
import { heapBytes } from '../heap-bytes.js'
import { until } from '../service/one-node.js'
import { TestPort } from './port/test-port.js'

const MIB = 1024 * 1024
const STATE_MIB = 400

/** Numbers, which take no time to mark. */
const mebibyte = (): number[] => new Array<number>(MIB / 8).fill(0.5)

describe('a process with a large heap', { timeout: 120_000 }, () => {
  const state = Array.from({ length: STATE_MIB }, mebibyte)
  let collections = 0
  let stopObserving = (): void => undefined

  before(tuneGarbageCollection)

  afterEach(() => stopObserving())

  /** Repeats `action` until a full collection has happened, and resolves with the largest growth of the heap, in MiB. */
  async function growthUntilCollection(action: () => Promise<void>): Promise<number> {
    stopObserving = observeFullCollections(() => collections++)
    const known = collections
    const heapUsed = heapBytes()
    await until(() => collections > known)
    let most = 0
    for (const before = collections; collections === before; await action())
      most = Math.max(most, process.memoryUsage().heapUsed - heapUsed)
    return most / MIB
  }

  it('collects the headers of ended calls long before it has doubled', async (t) => {
    const port = await TestPort.start()
    t.after(() => port.stop())
    let calls = 0
    await growthUntilCollection(async () => {
      const raw = await RawHttp2.open(port.address)
      raw.headers = () => Array.from({ length: 120 }, () => ['x', 'x'])
      raw.write(...Array.from({ length: 50 }, () => raw.call('/test.Port/Unknown', Buffer.alloc(0))))
      raw.socket.end()
      await raw.closed(10_000)
      calls += 50
      assert.ok(calls < 4_000, `no collection after ${calls} calls`)
    })
  })

  it('collects the keys of parsed JSON long before it has doubled', async () => {
    let keys = 0
    await growthUntilCollection(async () => {
      const fields = Array.from({ length: 1_000 }, () => `"x${keys++}":0`)
      parseBounded(`{${fields}}`, { valuesMax: 2_000, textLengthMax: 0 })
      await sleep(1)
      assert.ok(keys < 1_500_000, `no collection after ${keys} keys`)
    })
  })

  it('collects closed connections long before it has doubled', async (t) => {
    const port = await TestPort.start()
    t.after(() => port.stop())
    let connections = 0
    await growthUntilCollection(async () => {
      const socket = await openSocket(port.address)
      await once(socket.end().resume(), 'close')
      assert.ok(++connections < 6_000, `no collection after ${connections} connections`)
    })
  })

  it('does not collect early while its state grows, also after it has done so for calls', async () => {
    const grownMib = await growthUntilCollection(async () => {
      state.push(mebibyte())
      await new Promise(setImmediate)
    })
    assert.ok(grownMib > STATE_MIB / 2, `it has grown by ${grownMib} MiB`)
  })
})

it('a small buffer of a node keeps little other memory', () => {
  tuneGarbageCollection()
  const buffers = Array.from({ length: 1_000 }, () => Buffer.allocUnsafe(100))
  assert.ok(buffers.at(-1)!.buffer.byteLength <= 4 * 1024)
})
