/** Attacks that keep a queue of a node busy, so that the steps of further calls wait in it. */

import { setTimeout as sleep } from 'node:timers/promises'
import { LockkeeperService, type NumberedRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, callOver, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { whole } from '../raw-http2.js'

const ATTACK_MS = 25_000
const EMPTY = whole(Buffer.alloc(0))

const STREAMS = 800
/** After the welcome, hellos are ignored, but four of them take a step. */
const HELLOS = Buffer.alloc(12_000, Buffer.from([0x0a, 0]))
const HELLOS_EVERY_MS = 5_000
const WATCHES_AT_ONCE = 200
const WATCH_MS = 40

const NAMES = 1_000
const READERS = 200
/** Enough to fill the end of the log that diagnostics contain. */
const SUSPENSIONS = 750
const DIAGNOSTICS_EVERY_MS = 15

const streams: AttackStream[] = []

export const endedWatches: Attack = {
  summary: `${STREAMS} streams keep a node busy, while one connection opens health watches that end after ${WATCH_MS} ms`,
  prepare: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    for (let k = 0; k < STREAMS; k++) streams.push(await AttackStream.open(http2To(address)))
  },
  run: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const watch = () => callOver(client, '/grpc.health.v1.Health/Watch', EMPTY, WATCH_MS)
    const [, watches] = await Promise.all([
      repeat(1, () =>
        Promise.all([...streams.map((each) => each.sendFrame(HELLOS)), sleep(HELLOS_EVERY_MS)]),
      ),
      repeat(WATCHES_AT_ONCE, watch),
    ])
    for (const { stream } of streams.splice(0)) stream.session?.destroy()
    client.destroy()
    return { watches }
  },
}

export const diagnostics: Attack = {
  summary: `${READERS} connections read pages, while another asks for diagnostics every ${DIAGNOSTICS_EVERY_MS} ms`,
  prepare: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const writer = await AttackStream.open(client)
    writer.send(Array.from({ length: NAMES }, (_, slot) => acquire(slot, 1, [`${slot}`])))
    for (let k = 0; k < SUSPENSIONS; k++) {
      await writer.until(() => writer.answered === NAMES + k)
      writer.send([suspend(NAMES + k)])
    }
    client.destroy()
  },
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const { listNames, getDiagnostics } = LockkeeperService
    const page = whole(listNames.requestSerialize({ prefix: '', after: '', pageSize: NAMES }))
    const readers = Array.from({ length: READERS }, () => http2To(address))
    const client = http2To(address)
    const [calls] = await Promise.all([
      repeat(1, () => {
        void callOver(client, getDiagnostics.path, EMPTY)
        return sleep(DIAGNOSTICS_EVERY_MS)
      }),
      ...readers.map((reader) => repeat(2, () => callOver(reader, listNames.path, page))),
    ])
    for (const each of [client, ...readers]) each.destroy()
    return { calls }
  },
}

/** Each is logged. With one character that is not Latin, the text of the log takes twice the memory. */
function suspend(slot: number): NumberedRequest {
  const value = {
    session: undefined,
    slot: 0,
    seq: 0,
    name: 'z'.repeat(500),
    forMs: 0,
    note: `€${'x'.repeat(250)}`,
  }
  return { slot, seq: 1, operation: { $case: 'suspend', value } }
}

/** Until the attack ends. Resolves with the number of actions. */
async function repeat(atOnce: number, action: () => Promise<unknown>): Promise<number> {
  const endMs = performance.now() + ATTACK_MS
  let count = 0
  await Promise.all(
    Array.from({ length: atOnce }, async () => {
      for (; performance.now() < endMs; count++) await action()
    }),
  )
  return count
}
