import { setTimeout as sleep } from 'node:timers/promises'
import { JSON_FIELDS_MAX } from '../../../src/gateway/admin/message-codec.js'
import { LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { adminCall, rawSocket } from '../raw-http1.js'
import { whole } from '../raw-http2.js'

const CONNECTIONS = 8
const CALLS = 25
const JSON_CALLS = 32
const { path, requestSerialize } = LockkeeperService.setAccessPolicy

/** An empty role takes two bytes to send, and a hundred when it is decoded. */
export const attack: Attack = {
  summary: `${CONNECTIONS * CALLS} access policies of 27,000 roles at once, and then ${JSON_CALLS} as JSON, beyond its limit and just within`,
  run: async (cluster) => {
    const { id } = await cluster.leader()
    await overGrpc(cluster.clientAddress(id))
    for (const roles of [27_000, JSON_FIELDS_MAX - 3]) await asJson(cluster.adminAddresses[id - 1]!, roles)
    return {}
  },
}

async function overGrpc(address: string): Promise<void> {
  const roles = Array(27_000).fill({ name: '', rules: [], quota: undefined })
  const message = whole(
    requestSerialize({ ifRevision: 0, policy: { enabled: false, roles, users: [], tokens: [] } }),
  )
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
  const clients = Array.from({ length: CONNECTIONS }, () => http2To(address))
  const calls = clients.flatMap((client) => Array.from({ length: CALLS }, () => client.request(headers)))
  for (const call of calls)
    call
      .on('error', () => undefined)
      .resume()
      .write(message)
  await sleep(2_500)
  for (const call of calls) call.end()
  await sleep(2_500)
  for (const client of clients) client.destroy()
}

async function asJson(address: string, roles: number): Promise<void> {
  const request = adminCall('SetAccessPolicy', { policy: { roles: Array(roles).fill({}) } })
  const sockets = await Promise.all(Array.from({ length: JSON_CALLS }, () => rawSocket(address)))
  for (const socket of sockets) socket.write(request.subarray(0, -1))
  await sleep(3_000)
  for (const socket of sockets) socket.write(request.subarray(-1))
  await sleep(2_000)
  for (const socket of sockets) socket.destroy()
}
