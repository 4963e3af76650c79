import type { Attack } from '../attack.js'
import { RawHttp2 } from '../raw-http2.js'
import { attack as callChurn } from './call-churn.js'

const CONNECTIONS = 200
const CALLS = 200
const HEADERS = 120

/** Each name and each value is a string that only a full garbage collection frees. */
export const attack: Attack = {
  ...callChurn,
  summary: `${CONNECTIONS * CALLS} calls with ${HEADERS} headers of different names, at a node with the names of call-churn`,
  run: async (cluster) => {
    let names = 0
    for (let k = 0; k < CONNECTIONS; k++) {
      const raw = await RawHttp2.open(cluster.clientAddress(1))
      raw.headers = () => Array.from({ length: HEADERS }, () => [`x-${names++}`, 'x'])
      raw.write(...Array.from({ length: CALLS }, () => raw.call('/unknown/Method', Buffer.alloc(0))))
      raw.socket.end()
      await raw.closed(10_000)
      raw.close()
    }
    return {}
  },
}
