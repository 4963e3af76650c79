import { setTimeout as sleep } from 'node:timers/promises'
import { AttackStream, http2To } from '../attached.js'
import type { Attack } from '../attack.js'

const PAUSED = 200
const FILLING = 9
/** Empty fields: a hello, which is ignored after the welcome, and one of an unknown number. */
const HELLO = Buffer.from([0x0a, 0])
const UNKNOWN = Buffer.from([0x78, 0])

/** A few streams fill the node's buffers, so that it stops reading the others. When they leave, it resumes those together. */
export const attack: Attack = {
  summary: `${PAUSED} paused streams, each with a frame of 15,500 fields that has arrived, are resumed at once`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const clients = Array.from({ length: FILLING + PAUSED }, () => http2To(address))
    const streams = await Promise.all(clients.map((client) => AttackStream.open(client)))
    const send = async (group: readonly AttackStream[], frame: Buffer): Promise<void> => {
      await Promise.all(group.map((stream) => stream.sendFrame(frame)))
      await sleep(1_500)
    }
    await send(streams.slice(0, FILLING), Buffer.alloc(3_800_000, HELLO))
    await send(streams.slice(FILLING), Buffer.alloc(72_000, HELLO))
    await send(streams.slice(FILLING), Buffer.alloc(31_000, UNKNOWN))
    for (const client of clients.slice(0, FILLING)) client.destroy()
    await sleep(3_000)
    for (const client of clients) client.destroy()
    return {}
  },
}
