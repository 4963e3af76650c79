/** Clients that use streams to send more than they could with calls. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { LockkeeperService, type NumberedRequest } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo } from '../../../../src/protocol/methods.js'
import type { Operation } from '../../../../src/protocol/operations.js'
import { codeOf } from '../../../../src/protocol/refusal.js'
import {
  type ContractClient,
  complete,
  type StreamedSession,
} from '../../../cluster/protocols/contract-client.js'
import { CallFailure, type WaitingClient } from '../../../cluster/protocols/lock-client.js'
import { GRPC, NATIVE } from '../../../cluster/protocols/protocols.js'
import type { Attack } from '../attack.js'
import { type Attacker, times } from '../attacker.js'

const STREAMING = [GRPC, NATIVE]
/** As large as data may be. It does not compress well. */
const LARGEST_DATA = randomBytes(12 * 1024).toString('base64')
/** Without waiting for replies, a request can overtake the one that it depends on. */
const OVERTAKEN: readonly string[] = ['STALE_REQUEST', 'CANCELLED', 'TIMEOUT']
const RENEWAL = numbered(0, 0, { $case: 'keepAlive', value: { session: undefined } })

export const largeSessions: Attack<ContractClient> = {
  summary: 'one session asks for 30,000 locks at once, and then ends',
  protocols: STREAMING,
  work: [5_000, 'locks'],
  run: async (attacker) => {
    const client = attacker.connect()
    const session = await attacker.insist(() => attach(attacker, client))
    await session.send(
      Array.from({ length: 30_000 }, (_, slot) => claim(slot, { names: [attacker.newName()] })),
    )
  },
}

export const wideClaims: Attack<ContractClient> = {
  summary: '4 sessions ask for 64 names 100 times, cancel all of it, and start over without waiting',
  protocols: STREAMING,
  work: [200, 'replies'],
  run: async (attacker) => {
    const client = attacker.connect()
    await attacker.repeat(4, async () => {
      const session = await attach(attacker, client)
      const names = Array.from({ length: 100 }, () => Array.from({ length: 64 }, () => attacker.newName()))
      const cancel: Operation = { $case: 'cancel', value: complete(LockkeeperService.cancel, {}) }
      for (let seq = 1; ; seq++) {
        await session.send(names.map((each, slot) => claim(slot, { names: each, ifAvailable: true }, seq)))
        await session.send(names.map((_, slot) => numbered(slot, seq, cancel)))
      }
    })
  },
}

export const updateFlood: Attack<ContractClient> = {
  summary: '12 sessions rewrite the largest data in frames of 512 KiB, without waiting for replies',
  protocols: STREAMING,
  work: [50, 'updates'],
  run: async (attacker) => {
    const client = attacker.connect()
    await attacker.repeat(12, async () => {
      let token = 0
      const session = await attach(attacker, client, (granted) => {
        token = granted
      })
      await session.send([claim(0, { names: [attacker.newName()] })])
      while (token === 0 && !attacker.isOver) await sleep(10)
      const value = complete(LockkeeperService.update, { token, data: LARGEST_DATA })
      for (let seq = 2; ; seq++)
        await session.send(
          Array.from({ length: 32 }, (_, slot) => numbered(slot, seq, { $case: 'update', value })),
        )
    })
  },
}

export const largeFrames: Attack<ContractClient> = {
  summary:
    '60 sessions on 2 connections each send a frame of 4 MiB at the same time, so that all are incomplete',
  protocols: [GRPC],
  work: [60, 'frames'],
  run: async (attacker) => {
    const value = complete(LockkeeperService.update, { token: 1, data: LARGEST_DATA })
    const requests = Array.from({ length: 250 }, (_, slot) => numbered(slot, 1, { $case: 'update', value }))
    const clients = [attacker.connect(), attacker.connect()]
    const sessions = await times(60, (k) => attacker.insist(() => clients[k % 2]!.attach(() => undefined)))
    await times(60, (k) =>
      sessions[k]!.send(requests)
        .catch(attacker.onFailure)
        .then(() => attacker.done++),
    )
  },
}

export const renewingStreams: Attack<ContractClient> = {
  summary: '1,000 sessions on 4 connections each renew 20 times a second',
  protocols: STREAMING,
  work: [5_000, 'renewals'],
  run: (attacker) => {
    const clients = Array.from({ length: 4 }, () => attacker.connect())
    const renewals = Array<NumberedRequest>(20).fill(RENEWAL)
    return attacker.repeat(1_000, async (worker) => {
      const session = await attach(attacker, clients[worker % 4]!)
      for (;;) await Promise.all([session.send(renewals), sleep(1_000)])
    })
  },
}

export const crowdedWatch: Attack<WaitingClient> = {
  summary: '600 watches follow one name whose queue changes all the time, and all leave at once',
  protocols: STREAMING,
  work: [3_000, 'responses'],
  run: async (attacker) => {
    const name = attacker.newName()
    const clients = Array.from({ length: 3 }, () => attacker.connect())
    await attacker.insist(() => clients[2]!.take(name))
    await Promise.all([
      attacker.repeat(600, (worker) => clients[worker % 2]!.watch(name, () => attacker.done++)),
      attacker.repeat(1, () => {
        clients[2]!.wait(name).catch(attacker.onFailure)
        return sleep(50)
      }),
    ])
  },
}

/** Each reply counts as work done, or as a failure. */
function attach(
  attacker: Attacker<ContractClient>,
  client: ContractClient,
  onGrant?: (token: number) => void,
): Promise<StreamedSession> {
  return client.attach(({ result }) => {
    if (result?.$case === 'acquire') onGrant?.(result.value.token)
    if (result?.$case !== 'refusal') return void attacker.done++
    const code = codeOf(result.value)
    if (!OVERTAKEN.includes(code)) attacker.onFailure(new CallFailure(code, result.value.message))
  })
}

function claim(slot: number, fields: Partial<RequestTo<'acquire'>>, seq = 1): NumberedRequest {
  return numbered(slot, seq, { $case: 'acquire', value: complete(LockkeeperService.acquire, fields) })
}

function numbered(slot: number, seq: number, operation: Operation): NumberedRequest {
  return { slot, seq, operation }
}
