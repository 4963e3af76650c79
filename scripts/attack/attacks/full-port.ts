import { setTimeout as sleep } from 'node:timers/promises'
import { DEFAULT_CLIENTS } from '../../../src/platform/config.js'
import type { Attack } from '../attack.js'
import { rawSocket } from '../raw-http1.js'
import { RawHttp2 } from '../raw-http2.js'

const WATCH = '/grpc.health.v1.Health/Watch'
/** One address may not fill a port. The other clients have a third one. */
const FROM = ['127.0.0.2', '127.0.0.3']
const AT_ONCE = 32
const ROUNDS = 32

const raws: RawHttp2[] = []

export const attack: Attack = {
  summary: 'two addresses fill the ports of all nodes with open calls, and the leader is killed',
  leadersKilled: 1,
  run: async (cluster) => {
    const leader = await cluster.leader()
    for (const address of cluster.clientAddresses)
      for (let k = 0; k <= DEFAULT_CLIENTS.connectionsMax; k += AT_ONCE) await openSome(address)
    const open = raws.filter(({ isClosed }) => !isClosed).length
    await leader.kill()
    for (let round = 0; round < ROUNDS; round++) {
      await sleep(250)
      await Promise.all(cluster.clientAddresses.map(openSome))
    }
    for (const raw of raws.splice(0)) raw.close()
    return { open }
  },
}

/** Resolves when the node has answered or closed them. */
async function openSome(address: string): Promise<void> {
  const open = async (_: unknown, k: number): Promise<void> => {
    const raw = RawHttp2.over(await rawSocket(address, FROM[k % FROM.length]))
    raws.push(raw)
    raw.acknowledgePings()
    raw.write(raw.call(WATCH, Buffer.alloc(0)))
    await new Promise((resolve) => raw.socket.once('data', resolve).once('close', resolve))
  }
  await Promise.allSettled(Array.from({ length: AT_ONCE }, open))
}
