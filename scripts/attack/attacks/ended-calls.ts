import { setTimeout as sleep } from 'node:timers/promises'
import {
  AcquireRequest,
  LockkeeperService,
  type NumberedRequest,
  ReleaseRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, callOver, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { whole } from '../raw-http2.js'

const CONNECTIONS = 4
const SESSIONS = 300
const RELEASES_AT_ONCE = 8
/** At the head of the lane in which the calls wait. */
const FIRST_RELEASES = 500
const CALLS_AT_ONCE = 1_600
const DEADLINE_MS = 700
const SECONDS = 25
/** No claim has this token, so its release is heavy and ends a batch: the lanes move slowly. */
const UNKNOWN_TOKEN = { ...ReleaseRequest.decode(new Uint8Array()), token: 2 ** 52 }

/** A command stays in its lane after its call has ended, and must not keep the call in memory. */
export const attack: Attack = {
  summary: `unary acquires that time out for ${SECONDS} s, behind slow requests of their session and of ${SESSIONS} others`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const clients = Array.from({ length: 2 * CONNECTIONS }, () => http2To(address))
    const others = await Promise.all(
      Array.from({ length: SESSIONS }, (_, k) => AttackStream.open(clients[k % CONNECTIONS]!)),
    )
    const own = await AttackStream.open(clients[0]!)
    const endMs = performance.now() + SECONDS * 1_000
    const slowing = others.map((attached) => keepReleasing(attached, endMs))
    own.send(Array.from({ length: FIRST_RELEASES }, () => release(1)))
    const plain = AcquireRequest.decode(new Uint8Array())
    const request = { ...plain, session: own.session, slot: 1, seq: 1, names: ['x'] }
    const body = whole(LockkeeperService.acquire.requestSerialize(request))
    let calls = 0
    const calling = Array.from({ length: CALLS_AT_ONCE }, async (_, k) => {
      for (; performance.now() < endMs; calls++)
        await callOver(
          clients[CONNECTIONS + (k % CONNECTIONS)]!,
          LockkeeperService.acquire.path,
          body,
          DEADLINE_MS,
        )
    })
    await Promise.all([...slowing, ...calling])
    for (const client of clients) client.destroy()
    return { calls }
  },
}

function release(seq: number): NumberedRequest {
  return { slot: 0, seq, operation: { $case: 'release', value: UNKNOWN_TOKEN } }
}

async function keepReleasing(attached: AttackStream, endMs: number): Promise<void> {
  for (let sent = 0; performance.now() < endMs; await sleep(200)) {
    const count = RELEASES_AT_ONCE - (sent - attached.answered)
    attached.send(Array.from({ length: count }, () => release(++sent)))
  }
}
