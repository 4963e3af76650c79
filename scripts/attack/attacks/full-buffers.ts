import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { connect } from '../../../src/client/index.js'
import { LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { API_LIMITS } from '../../../src/service/limits.js'
import type { Attack } from '../attack.js'
import { dataFrames, END_STREAM, FRAME, frame, RawHttp2, whole } from '../raw-http2.js'

const CONNECTIONS = 1_100
/** Together slightly more than the port may buffer. */
const BYTES = Math.ceil(API_LIMITS.bufferedBytesMax / CONNECTIONS)
const UNKNOWN_FIELD = 1_000
const LOCKS = 200
/** The client puts 120 KB of these into one frame. */
const DATA = '€'.repeat(5_000)
const ATTACK_MS = 10_000

export const paddedWatches = attackWith('a watch with a padded request', (raw) => {
  const { path, requestSerialize } = LockkeeperService.watch
  const padding = new BinaryWriter().tag(UNKNOWN_FIELD, WireType.LengthDelimited).bytes(Buffer.alloc(BYTES))
  const request = Buffer.concat([requestSerialize({ name: 'a', afterRevision: undefined }), padding.finish()])
  raw.write(
    raw.call(path),
    dataFrames(raw.stream, whole(request)),
    frame(FRAME.data, END_STREAM, raw.stream, Buffer.alloc(0)),
  )
})

export const unfinishedFrames = attackWith('an unfinished frame', (raw) =>
  raw.write(
    raw.call(LockkeeperService.attach.path),
    dataFrames(raw.stream, whole(Buffer.alloc(BYTES), 2 * BYTES)),
  ),
)

/** Connections that the node closes are replaced. Each has less than a well-behaved client has for a moment. */
function attackWith(what: string, fill: (raw: RawHttp2) => void): Attack {
  let raws: RawHttp2[] = []
  const refill = async (address: string): Promise<void> => {
    raws = raws.filter(({ isClosed }) => !isClosed)
    for (let k = raws.length; k < CONNECTIONS; k++) {
      const raw = await RawHttp2.open(address)
      raw.acknowledgePings()
      fill(raw)
      raws.push(raw)
      await sleep(2)
    }
  }
  return {
    summary: `${CONNECTIONS} connections fill the buffers with ${what} each, next to a client with large frames`,
    nodes: 1,
    prepare: (cluster) => refill(cluster.clientAddress(1)),
    run: async (cluster) => {
      const endMs = performance.now() + ATTACK_MS
      const figures = sendLargeFrames(cluster.clientAddress(1), endMs)
      while (performance.now() < endMs) await Promise.all([refill(cluster.clientAddress(1)), sleep(100)])
      await figures
      for (const raw of raws.splice(0)) raw.close()
      return await figures
    },
  }
}

async function sendLargeFrames(address: string, endMs: number) {
  const figures = { locks: 0, failedLocks: 0, disconnections: 0, sessionsLost: 0 }
  await using keeper = await connect(address, { ttlMs: 3_000 })
  keeper.onEvent(({ kind }) => {
    if (kind === 'disconnected') figures.disconnections++
    if (kind === 'lost') figures.sessionsLost++
  })
  const signal = AbortSignal.timeout(2 * ATTACK_MS)
  setMaxListeners(LOCKS, signal)
  const cycle = async (_: unknown, k: number): Promise<void> => {
    try {
      await (await keeper.lock(`large/${k}`, { data: DATA, signal })).release()
      figures.locks++
    } catch {
      figures.failedLocks++
    }
  }
  while (performance.now() < endMs) await Promise.all([...Array.from({ length: LOCKS }, cycle), sleep(500)])
  return figures
}
