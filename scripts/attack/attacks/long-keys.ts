import { once } from 'node:events'
import type { Attack } from '../attack.js'
import { adminCall, rawSocket } from '../raw-http1.js'

const CALLS = 400
const KEYS = 11
/** From this length on, V8 hashes a string by its length alone. */
const KEY_LENGTH = 16_384
/** Strings with such a character take longer to compare with those without. */
const WIDE_EVERY = 40

export const attack: Attack = {
  summary: `${CALLS} calls in JSON, each with ${KEYS} keys of ${KEY_LENGTH} characters that differ at their ends`,
  run: async (cluster) => {
    const address = cluster.adminAddresses[(await cluster.leader()).id - 1]!
    for (let call = 1; call <= CALLS; call++) {
      const last = call % WIDE_EVERY === 0 ? '€' : 'b'
      const keys = Array.from({ length: KEYS }, (_, k) => `${call}/${k}${last}`.padStart(KEY_LENGTH, 'a'))
      const socket = await rawSocket(address)
      socket.write(adminCall('GetStatus', Object.fromEntries(keys.map((key) => [key, 0]))))
      await once(socket, 'data')
      socket.destroy()
    }
    return {}
  },
}
