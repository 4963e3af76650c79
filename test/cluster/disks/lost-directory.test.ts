import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { cp, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { UnarySession } from '../../support/harness/unary-session.js'

const NOTICED_MS = 20_000
const LONG_TTL_MS = 60_000

const LOSSES: readonly [what: string, loss: (directory: string) => Promise<void>, says: RegExp][] = [
  [
    'is removed',
    (directory) => rm(directory, { recursive: true }),
    /has been removed since this node opened it/,
  ],
  ['is renamed', (directory) => rename(directory, `${directory}.away`), /has been removed since/],
  [
    'is replaced by a copy',
    async (directory) => {
      // At once, because the node may check while there is none.
      await cp(directory, `${directory}.copy`, { recursive: true })
      renameSync(directory, `${directory}.away`)
      renameSync(`${directory}.copy`, directory)
    },
    /has been replaced since/,
  ],
  [
    'loses its write counter',
    (directory) => rm(join(directory, 'write-counter')),
    /write-counter has been removed since/,
  ],
  [
    'loses its segments',
    async (directory) => {
      const names = (await readdir(join(directory, 'db'))).filter((name) => name.endsWith('.segment'))
      for (const name of names) await rm(join(directory, 'db', name))
    },
    /\.segment has been removed since/,
  ],
  [
    'loses the files of its database',
    (directory) => rm(join(directory, 'db'), { recursive: true }),
    /db has been removed since/,
  ],
]

for (const [row, [what, loss, says]] of LOSSES.entries())
  (row === 0 ? test : fullTest)(
    `a leader whose data directory ${what} while it runs stops, and the others have all that it acknowledged`,
    {
      timeout: 120_000,
    },
    async () => {
      await using cluster = await LocalCluster.start()
      const leader = await cluster.leader()
      const others = cluster.nodes.filter(({ id }) => id !== leader.id)
      using session = new UnarySession(cluster.clientAddress(leader.id))
      await session.open(LONG_TTL_MS)
      await session.acquire('before', 0)
      await loss(cluster.dataDirectory(leader.id))
      let newest = await session.acquire('after', 0).catch(() => 0)
      await eventually('the leader stops', NOTICED_MS, () => !leader.isRunning || undefined)
      assert.match(leader.output(), says)
      await cluster.leader(others)
      using again = session.at(cluster.clientAddress(others[0]!.id))
      await again.acquire('later', 0).then((token) => {
        assert.ok(token > newest)
        newest = token
      })
    },
  )
