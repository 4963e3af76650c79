import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack } from '../attack.js'
import { keyUpdates } from '../raw-tls.js'

const CONNECTIONS = 12
const UPDATES = 4_000
const SENDING_MS = 3_000

export const attack: Attack = {
  summary: `${CONNECTIONS} clients without a credential each change their TLS keys ${UPDATES} times, on the port for operators`,
  isSecure: true,
  run: async (cluster) => {
    const address = cluster.adminAddresses[(await cluster.leader()).id - 1]!
    const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => keyUpdates(address, UPDATES)))
    for (const { socket, records } of clients) socket.write(records)
    await sleep(SENDING_MS)
    const open = clients.filter(({ socket }) => !socket.destroyed).length
    for (const { socket } of clients) socket.destroy()
    return { open }
  },
}
