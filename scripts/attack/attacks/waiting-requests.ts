import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { AcquireRequest, LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, callOver, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { adminCall, rawSocket } from '../raw-http1.js'
import { whole } from '../raw-http2.js'

const HTTP_CALLS = 168
const CONNECTIONS = 8
const CALLS_PER_CONNECTION = 80
/** So that each call waits in the queue before the next one comes. */
const PAUSE_MS = 10
const { path, requestSerialize } = LockkeeperService.acquire
const PLAIN = AcquireRequest.decode(new Uint8Array())

export const attack: Attack = {
  summary:
    'unary acquires that wait on both ports, with requests as large as they may be, whose text doubles in memory',
  run: async (cluster) => {
    const { id } = await cluster.leader()
    const address = cluster.clientAddress(id)
    const owner = http2To(address)
    const { session } = await AttackStream.open(owner)
    let slot = 0
    // Only a claim for `once` has a fingerprint, so its length is not checked here.
    const request = (bytes: number): Buffer =>
      requestSerialize({
        ...PLAIN,
        session,
        slot: slot++,
        seq: 1,
        names: ['held'],
        fingerprint: '€'.padEnd(bytes),
      })
    let ended = 0
    const sockets: Socket[] = []
    for (let k = 0; k < HTTP_CALLS; k++) {
      const socket = await rawSocket(cluster.adminAddresses[id - 1]!)
      sockets.push(socket.once('data', () => socket.destroy()).on('close', () => ended++))
      socket.write(adminCall('Acquire', request(196_000)))
      await sleep(PAUSE_MS)
    }
    const clients = Array.from({ length: CONNECTIONS }, () => http2To(address))
    for (const client of clients)
      for (let k = 0; k < CALLS_PER_CONNECTION && !client.destroyed; k++) {
        void callOver(client, path, whole(request(98_000))).then(() => ended++)
        await sleep(PAUSE_MS)
      }
    await sleep(3_000)
    const waiting = slot - ended
    for (const each of [...sockets, ...clients, owner]) each.destroy()
    return { waiting }
  },
}
