/** Attacks that keep a queue of a node busy, so that the steps of further calls wait in it. */

import { setTimeout as sleep } from 'node:timers/promises'
import {
  AttachRequest,
  LockkeeperService,
  type NumberedRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, callOver, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { whole } from '../raw-http2.js'

const ATTACK_MS = 25_000
const OPENED_AT_ONCE = 100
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

const REFUSED_STREAMS_PER_NODE = 1_200
const REFUSED_AT_ONCE = 8
/** More than a claim may have, and nearly as many as a node decodes. */
const REFUSED_NAMES = Array<string>(500).fill('é')

const streams: AttackStream[] = []

export const slowRefusals: Attack = {
  summary: `${REFUSED_STREAMS_PER_NODE} connections at each node, from the address of the other clients, send acquires that are slow to decode and are refused`,
  prepare: async (cluster) => {
    for (const address of cluster.clientAddresses) await openStreams(address, REFUSED_STREAMS_PER_NODE)
  },
  run: async () => {
    const requests = Array<NumberedRequest>(REFUSED_AT_ONCE).fill(acquire(0, 1, REFUSED_NAMES))
    const frame = whole(Buffer.from(AttachRequest.encode({ hello: undefined, requests }).finish()))
    const sent = streams.map(() => 0)
    await repeat(1, () => {
      for (const [k, { stream, answered, isEnded }] of streams.entries()) {
        if (isEnded || sent[k]! - answered > REFUSED_AT_ONCE) continue
        sent[k]! += REFUSED_AT_ONCE
        stream.write(frame)
      }
      return sleep(20)
    })
    const refusals = streams.reduce((sum, { answered }) => sum + answered, 0)
    closeStreams()
    return { refusals }
  },
}

export const endedWatches: Attack = {
  summary: `${STREAMS} streams keep a node busy, while one connection opens health watches that end after ${WATCH_MS} ms`,
  prepare: async (cluster) => openStreams(cluster.clientAddress((await cluster.leader()).id), STREAMS),
  run: async (cluster) => {
    const client = http2To(cluster.clientAddress((await cluster.leader()).id))
    const watch = () => callOver(client, '/grpc.health.v1.Health/Watch', EMPTY, WATCH_MS)
    const [, watches] = await Promise.all([
      repeat(1, () =>
        Promise.all([...streams.map((each) => each.sendFrame(HELLOS)), sleep(HELLOS_EVERY_MS)]),
      ),
      repeat(WATCHES_AT_ONCE, watch),
    ])
    closeStreams()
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

/** Each on a connection of its own. */
async function openStreams(address: string, count: number): Promise<void> {
  for (let k = 0; k < count; k += OPENED_AT_ONCE) {
    const opening = Array.from({ length: OPENED_AT_ONCE }, () => AttackStream.open(http2To(address)))
    streams.push(...(await Promise.all(opening)))
  }
}

function closeStreams(): void {
  for (const { stream } of streams.splice(0)) stream.session?.destroy()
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
