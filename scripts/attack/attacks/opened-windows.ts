import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack } from '../attack.js'
import { openWindows, RawHttp2 } from '../raw-http2.js'
import { callReflection } from '../reflection.js'

const CONNECTIONS = 11
const CALLS = 500
const AT_ONCE = 50

export const attack: Attack = {
  summary: `the replies of ${CONNECTIONS * CALLS} calls wait, and all are allowed at once; then others are closed at once`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    for (const end of [(raw: RawHttp2) => raw.write(openWindows()), (raw: RawHttp2) => raw.close()]) {
      const raws = await Promise.all(Array.from({ length: CONNECTIONS }, () => RawHttp2.open(address, 0)))
      for (const raw of raws) raw.acknowledgePings()
      for (let calls = 0; calls < CALLS; calls += AT_ONCE) {
        for (const raw of raws) for (let k = 0; k < AT_ONCE; k++) callReflection(raw)
        await sleep(700)
      }
      raws.forEach(end)
      await sleep(4_000)
      for (const raw of raws) raw.close()
    }
    return {}
  },
}
