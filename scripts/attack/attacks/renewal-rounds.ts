import { randomBytes } from 'node:crypto'
import type { ClientHttp2Session } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import { AttachRequest, type NumberedRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { AttackStream, acquire, http2To, RENEWAL, update } from '../attached.js'
import type { Attack } from '../attack.js'

const CONNECTIONS = 70
const STREAMS = 100
const RENEWALS = 60
const UPDATES_AT_ONCE = 64
const ATTACK_MS = 15_000
const DATA = randomBytes(8 * 1024).toString('hex')

const clients: ClientHttp2Session[] = []
const renewers: AttackStream[] = []
const writers: AttackStream[] = []

/** One renewal of each session takes several commits, and the updates make each commit slow. */
export const attack: Attack = {
  summary: `${CONNECTIONS * STREAMS} sessions at each node send ${RENEWALS} renewals each, while another writes large updates`,
  prepare: async (cluster) => void (await Promise.all(cluster.clientAddresses.map(openSessions))),
  run: async () => {
    const endMs = performance.now() + ATTACK_MS
    const requests = Array<NumberedRequest>(RENEWALS).fill(RENEWAL)
    const frame = Buffer.from(AttachRequest.encode({ hello: undefined, requests }).finish())
    // Decoding the replies would take the processors from the nodes.
    for (const client of clients) client.settings({ initialWindowSize: 0 })
    for (const renewer of renewers.splice(0)) void renewer.sendFrame(frame)
    await Promise.all(writers.map((writer) => writeUntil(writer, endMs)))
    const updates = writers.reduce((sum, { answered }) => sum + answered, 0)
    for (const client of clients.splice(0)) client.destroy()
    for (const { stream } of writers.splice(0)) stream.session?.destroy()
    return { updates }
  },
}

async function openSessions(address: string): Promise<void> {
  for (let k = 0; k < CONNECTIONS; k++) {
    const client = http2To(address)
    clients.push(client)
    renewers.push(...(await Promise.all(Array.from({ length: STREAMS }, () => AttackStream.open(client)))))
  }
  const writer = await AttackStream.open(http2To(address))
  writers.push(writer)
  writer.send([acquire(0, 1, [address])])
  await writer.until(() => writer.answered === 1)
}

async function writeUntil(writer: AttackStream, endMs: number): Promise<void> {
  for (let seq = 1; performance.now() < endMs; )
    if (seq - writer.answered > UPDATES_AT_ONCE) await sleep(5)
    else writer.send([update(0, ++seq, writer.tokens.get(0)!, DATA)])
}
