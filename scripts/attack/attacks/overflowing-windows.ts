import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack } from '../attack.js'
import { initialWindow, RawHttp2, WINDOW_BYTES_MAX, windowUpdate } from '../raw-http2.js'

const CONNECTIONS = 4
const CALLS = 500
const ROUNDS = 3
const ATTACH = '/lockkeeper.v1.Lockkeeper/Attach'

export const attack: Attack = {
  summary: `${CONNECTIONS} connections each make the windows of ${CALLS} streams overflow with one frame`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    for (let round = 0; round < ROUNDS; round++) {
      const raws = await Promise.all(
        Array.from({ length: CONNECTIONS }, () => RawHttp2.open(address, 65_535)),
      )
      for (const raw of raws)
        for (let k = 0; k < CALLS; k++) raw.write(raw.call(ATTACH), windowUpdate(raw.stream, 100_000))
      await sleep(2_000)
      for (const raw of raws) raw.write(initialWindow(WINDOW_BYTES_MAX))
      await sleep(1_500)
      for (const raw of raws) raw.close()
    }
    return {}
  },
}
