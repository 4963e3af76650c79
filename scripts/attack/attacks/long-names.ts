import { setTimeout as sleep } from 'node:timers/promises'
import { createConnector } from '../../../src/client/connector.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { CHANGES_MAX } from '../../../src/service/attachments/history.js'
import { AttackStream, acquire, cancel, http2To } from '../attached.js'
import type { Attack } from '../attack.js'
import { RawHttp2 } from '../raw-http2.js'

const ROUNDS = 4
const NAMES_PER_CLAIM = 64
/** Each makes two changes of each of its names. */
const CLAIMS = CHANGES_MAX / NAMES_PER_CLAIM / 2
const CALL_MS = 10_000
const PAGE = { prefix: '', after: '', pageSize: LIMITS.pageMax }

const longName = (end: string): string => end.padStart(LIMITS.nameBytesMax, 'a')

/** Both reads must hash names, in queues that have a budget each. */
export const attack: Attack = {
  summary: `a watch searches ${CHANGES_MAX} changes of names with ${LIMITS.nameBytesMax} bytes while such names are listed`,
  run: async (cluster) => {
    const address = cluster.clientAddress((await cluster.leader()).id)
    const [client, connector] = [http2To(address), createConnector()]
    const [stream, watcher] = await Promise.all([AttackStream.open(client), RawHttp2.open(address)])
    const requests = Array.from({ length: LIMITS.pageMax }, (_, slot) =>
      acquire(slot, 1, [longName(`${slot}`)]),
    )
    stream.send(requests)
    let sent = requests.length
    for (let round = 0; round < ROUNDS; round++) {
      for (let k = 0; k < CLAIMS; k++, sent += 2) {
        const names = Array.from({ length: NAMES_PER_CLAIM }, (_, n) => longName(`${sent}/${n}`))
        stream.send([acquire(sent, 1, names), cancel(sent, 1)])
      }
      await stream.until(() => stream.answered >= sent)
      const { name } = await connector.call(address, 'getName', { name: 'any' }, CALL_MS)
      // Not from the oldest change: other clients go on changing names.
      const afterRevision = Math.max(1, name!.revision - CHANGES_MAX + 500)
      const watch = LockkeeperService.watch.requestSerialize({
        name: longName(`watched/${round}`),
        afterRevision,
      })
      watcher.write(watcher.call(LockkeeperService.watch.path, watch))
      await Promise.all([1, 2, 3, 4].map(() => connector.call(address, 'listNames', PAGE, CALL_MS)))
      await sleep(300)
    }
    for (const each of [watcher, connector, client]) each.close()
    await stream.close()
    return {}
  },
}
