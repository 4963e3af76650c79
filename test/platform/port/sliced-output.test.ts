import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { describe, it, type TestContext } from 'node:test'
import { systemClock } from '../../../src/platform/clock.js'
import { SLICE_BYTES, writeInSlices } from '../../../src/platform/port/sliced-output.js'
import { WorkQueue } from '../../../src/platform/work-queue.js'

async function socketPair(t: TestContext): Promise<{ writer: Socket; reader: Socket }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const reader = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [writer] = (await once(server, 'connection')) as [Socket]
  server.close()
  t.after(() => [writer, reader].map((socket) => socket.destroy()))
  writeInSlices(writer, new WorkQueue(systemClock))
  return { writer, reader }
}

describe('a socket that writes in slices', { timeout: 30_000 }, () => {
  it('delivers large and small writes in order, before its end', async (t) => {
    const { writer, reader } = await socketPair(t)
    const lengths = [3 * SLICE_BYTES + 1, 9, 0, SLICE_BYTES, SLICE_BYTES - 9, 1, 5 * SLICE_BYTES]
    const chunks = lengths.map((length) => randomBytes(length))
    for (const chunk of chunks) writer.write(chunk)
    writer.end()
    assert.ok((await buffer(reader)).equals(Buffer.concat(chunks)))
  })

  it('fails a large write if it is destroyed meanwhile', async (t) => {
    const { writer, reader } = await socketPair(t)
    const written = new Promise((resolve) => writer.write(Buffer.alloc(1_000 * SLICE_BYTES), resolve))
    await once(reader, 'readable')
    writer.destroy()
    assert.ok((await written) instanceof Error)
  })
})
