/** Clients that make as many calls, or as many connections, as they can. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ContractClient } from '../../../cluster/protocols/contract-client.js'
import { frozenReader } from '../../../cluster/protocols/frozen-reader.js'
import type { LockClient } from '../../../cluster/protocols/lock-client.js'
import { GRPC, JSON_CALLS, NATIVE, PROTOCOLS } from '../../../cluster/protocols/protocols.js'
import type { Attack } from '../attack.js'
import { type Attacker, times } from '../attacker.js'

const LARGE_DATA = 'x'.repeat(12_000)
/** With large data, they fill a page of a listing. */
const LISTED_NAMES = 24

export const flood: Attack = {
  summary: '4 connections take up to 10,000 locks, 300 at a time on each, and release none',
  protocols: PROTOCOLS,
  work: [50, 'locks'],
  run: (attacker) => {
    const clients = Array.from({ length: 4 }, () => attacker.connect())
    return attacker.repeat(4 * 300, async (worker) => {
      if (attacker.done >= 10_000) return await sleep(500)
      await clients[worker % 4]!.take(attacker.newName())
      attacker.done++
    })
  },
}

export const pageFlood: Attack = {
  summary: '100 of the largest responses are requested at a time',
  protocols: PROTOCOLS,
  work: [5, 'responses'],
  run: async (attacker) => {
    const read = await largeRead(attacker)
    const client = attacker.connect()
    await attacker.repeat(100, async () => {
      await read(client)
      attacker.done++
    })
  },
}

export const unreadReplies: Attack = {
  summary: '4 connections each request 500 of the largest responses, and read none',
  protocols: PROTOCOLS,
  work: [4, 'connections with unread responses'],
  run: async (attacker) => {
    const read = await largeRead(attacker)
    const proxy = attacker.own(await frozenReader(attacker.endpoint.address))
    const clients = Array.from({ length: 4 }, () => attacker.connect(proxy.address))
    await Promise.all(clients.map((client) => attacker.insist(() => read(client))))
    proxy.freeze()
    for (let k = 0; k < 4 * 500; k++) read(clients[k % 4]!).catch(attacker.onFailure)
    await attacker.repeat(1, () => {
      attacker.done = proxy.unread()
      return sleep(500)
    })
  },
}

export const waitingRequests: Attack<ContractClient> = {
  summary: '4 connections each try to keep 500 calls waiting for one lock',
  protocols: [GRPC, NATIVE, JSON_CALLS],
  work: [50, 'waiters'],
  run: async (attacker) => {
    const name = attacker.newName()
    const holder = attacker.connect()
    const clients = Array.from({ length: 4 }, () => attacker.connect())
    await attacker.insist(() => holder.take(name))
    await Promise.all([
      attacker.repeat(4 * 500, (worker) => clients[worker % 4]!.wait(name)),
      attacker.repeat(1, async () => {
        attacker.done = (await holder.call('getName', { name })).name!.waiterCount
        await sleep(500)
      }),
    ])
  },
}

export const manyConnections: Attack = {
  summary: 'up to 400 connections each take a lock, and stay open',
  protocols: PROTOCOLS,
  work: [100, 'connections'],
  run: (attacker) =>
    attacker.repeat(50, async () => {
      if (attacker.done >= 400) return await sleep(500)
      await attacker.connect().take(attacker.newName())
      attacker.done++
    }),
}

export const closedConnections: Attack = {
  summary: '50 workers connect for each of up to 1,000 locks, and leave their sessions to expire',
  protocols: PROTOCOLS,
  work: [50, 'connections'],
  run: (attacker) =>
    attacker.repeat(50, async () => {
      if (attacker.done >= 1_000) return await sleep(500)
      const client = attacker.connect()
      await client.take(attacker.newName()).finally(() => client.close())
      attacker.done++
    }),
}

/** Takes names with large data, and returns how to read them. */
async function largeRead(attacker: Attacker): Promise<(client: LockClient) => Promise<unknown>> {
  const owner = attacker.connect()
  const prefix = attacker.newName()
  const names = await times(LISTED_NAMES, async (k) => {
    await attacker.insist(() => owner.take(prefix + k, LARGE_DATA))
    return prefix + k
  })
  return (client) => client.read(prefix, names)
}
