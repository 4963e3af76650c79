/** Clients that begin calls and don't wait for their end. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { ContractClient } from '../../../cluster/protocols/contract-client.js'
import {
  CANCELLED,
  type CallFailure,
  DEADLINE,
  DISCONNECTED,
  type WaitingClient,
} from '../../../cluster/protocols/lock-client.js'
import { ETCD, GRPC, JSON_CALLS, NATIVE } from '../../../cluster/protocols/protocols.js'
import type { Attack } from '../attack.js'
import { type Attacker, times } from '../attacker.js'

const BURST = 6_400

export const cancelledCalls: Attack<WaitingClient> = {
  summary:
    '200 watches at a time are cancelled after their first response, next to a call that must go on waiting',
  protocols: [GRPC, NATIVE, ETCD],
  work: [1_500, 'cancellations'],
  // The waiting call must also survive the timers of a connection that is being replaced.
  lastsMs: 12_000,
  run: async (attacker) => {
    const { client, name } = await withWaitingCall(attacker)
    await attacker.repeat(200, async () => {
      let cancel = (): void => undefined
      const onBegun = (cancelCall: () => void): void => {
        cancel = cancelCall
      }
      await endsWith(
        CANCELLED,
        client.watch(name, () => cancel(), { onBegun }),
      )
      attacker.done++
    })
  },
}

export const earlyCancels: Attack<WaitingClient> = {
  summary: `bursts of ${BURST} watches are cancelled as soon as they are sent, next to a waiting call, which only gRPC may disconnect`,
  protocols: [GRPC, NATIVE],
  work: [BURST, 'cancellations'],
  run: async (attacker) => {
    // HTTP/2 in Node.js 26 closes a connection that is a thousand cancellations ahead of the node, and grpc-js has no setting for that.
    const { client, name } = await withWaitingCall(attacker, attacker.protocol === GRPC)
    await attacker.repeat(1, async () => {
      // A gRPC client sends at most as many calls at a time as the node allows, and cancels the others unsent.
      for (let k = 0; k < BURST; k += 400) {
        const cancels: (() => void)[] = []
        const limits = { onBegun: (cancel: () => void) => void cancels.push(cancel) }
        const watch = () =>
          endsWith(
            CANCELLED,
            client.watch(name, () => undefined, limits),
          )
        const ended = times(400, () => watch().catch(attacker.onFailure))
        await nextTurn()
        await nextTurn()
        for (const cancel of cancels) cancel()
        await ended
      }
      attacker.done += BURST
      // A response proves that the node has read the burst.
      await client.take(attacker.newName())
    })
  },
}

export const endedCalls: Attack<WaitingClient> = {
  summary: '200 acquires at a time reach their deadline of 300 ms, next to a call that must go on waiting',
  protocols: [GRPC, NATIVE, JSON_CALLS, ETCD],
  work: [100, 'calls'],
  run: async (attacker) => {
    const { client, name } = await withWaitingCall(attacker)
    await attacker.repeat(200, async () => {
      await endsWith(DEADLINE, client.wait(name, { timeoutMs: 300 }))
      attacker.done++
    })
  },
}

export const cancelledBackups: Attack<ContractClient> = {
  summary: '2 backups at a time are cancelled after their first part',
  protocols: [GRPC, NATIVE],
  work: [2, 'backups'],
  run: (attacker) => {
    const client = attacker.connect()
    // The attackers of both protocols together have as many as a node allows.
    return attacker.repeat(2, async () => {
      let cancel = (): void => undefined
      const onBegun = (cancelCall: () => void): void => {
        cancel = cancelCall
      }
      await endsWith(
        CANCELLED,
        client.call('backup', {}, { onBegun }, () => cancel()),
      )
      attacker.done++
    })
  },
}

/** A client with a call that waits for a held name. It is a problem if that call ends before the attack does. */
async function withWaitingCall(attacker: Attacker<WaitingClient>, mayDisconnect = false) {
  const client = attacker.connect()
  const name = attacker.newName()
  await attacker.insist(() => attacker.connect().take(name))
  await attacker.insist(() => client.take(attacker.newName()))
  const onEnd = (ending: unknown): void => {
    if (mayDisconnect && Object(ending).code === DISCONNECTED.code) return
    if (!attacker.isOver) attacker.problems.add(`the waiting call has ended: ${JSON.stringify(ending)}`)
  }
  client.wait(name).then(onEnd, onEnd)
  // The waiting call has begun when a later one has its response.
  await attacker.insist(() => client.take(attacker.newName()))
  return { client, name }
}

async function endsWith(expected: CallFailure, call: Promise<unknown>): Promise<void> {
  const ending = await call.then(
    () => new Error(`a call has succeeded, and not ended with ${expected.code}`),
    (failure: unknown) => failure,
  )
  if (ending !== expected) throw ending
}
