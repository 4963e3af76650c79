import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../src/client/index.js'
import type { Attack } from '../attack.js'
import { adminCall, rawSocket } from '../raw-http1.js'

const CONNECTIONS = 180
const ROUNDS = 3
const NAME = 'listed'
/** JSON takes six bytes for each of these characters. */
const DATA = `${'\x01'.repeat(16_000)}€`

export const attack: Attack = {
  summary: `${ROUNDS} pages of 3 MB of JSON on each of ${CONNECTIONS} connections to the port for operators, none of which is read`,
  prepare: async (cluster) => {
    const keeper = await connect(cluster.addresses, { ttlMs: 600_000 })
    await Promise.all(Array.from({ length: 40 }, () => keeper.lock(NAME, { mode: 'shared', data: DATA })))
  },
  run: async (cluster) => {
    const address = cluster.adminAddresses[(await cluster.leader()).id - 1]!
    const sockets = await Promise.all(Array.from({ length: CONNECTIONS }, () => rawSocket(address)))
    for (let round = 0; round < ROUNDS; round++) {
      for (const socket of sockets)
        socket.write(adminCall('ListClaims', { name: NAME, role: 'CLAIM_ROLE_HOLDER' }))
      await sleep(4_000)
    }
    for (const socket of sockets) socket.destroy()
    return {}
  },
}
