// runner: full-only
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { connect } from '../../../src/client/index.js'
import { effort } from '../../support/full-run.js'
import { agedCluster } from '../../support/harness/aged-cluster.js'

const PAGE = new URL('../../../../docs/reference/limits.md', import.meta.url)
const TAKERS = 200
const WAIT_MS = 30_000
const TIMEOUT = { timeout: 240_000 }

/** From the table in "How many locks fit". */
function statedLocks(heapMib: number): number {
  const row = new RegExp(`^\\| ${heapMib} MiB[^|]*\\| ([\\d,]+)`, 'm').exec(readFileSync(PAGE, 'utf8'))
  return Number(row![1]!.replaceAll(',', ''))
}

for (const heapMib of effort([160], [160, 256])) {
  it(
    `an aged node with a heap of ${heapMib} MiB holds as many locks as the manual says`,
    TIMEOUT,
    async () => {
      await using cluster = await agedCluster(
        { nodes: 1 },
        { NODE_OPTIONS: `--max-old-space-size=${heapMib}` },
      )
      await using keeper = await connect(cluster.addresses, { ttlMs: TIMEOUT.timeout })
      const stated = statedLocks(heapMib)
      let next = 0
      const take = async (): Promise<void> => {
        while (next < stated) await keeper.lock(`orders/${next++}`, { waitMs: WAIT_MS })
      }
      await Promise.all(Array.from({ length: TAKERS }, take))
      assert.equal((await keeper.get(`orders/${stated - 1}`)).holders.length, 1)
    },
  )
}
