// runner: full-only
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { decodePayload, encodePayload } from '../../../src/replica/payload.js'
import { encodeEntry } from '../../../src/storage/log/format.js'
import { openLog } from '../../../src/storage/log/index.js'
import type { LogRecord } from '../../../src/storage/log/log-record.js'
import { LOG_DATABASE } from '../../../src/storage/log/open.js'
import { Segment } from '../../../src/storage/log/segment.js'
import { fullTest } from '../../support/full-run.js'

const SMALLEST_HEAP = { NODE_OPTIONS: '--max-old-space-size=160' }
const TIMEOUT = { timeout: 240_000 }
/** This many records of a block each fill the largest segment. */
const RECORDS_PER_SEGMENT = 2_048

/** Continues the log of a stopped node with entries that only record the time, as its own writes would have. */
async function extendLog(directory: string, count: number, perWrite: number): Promise<void> {
  const { log } = await openLog(directory, { clusterId: 'local', nodeId: 1 })
  const { entries } = await log.load().finally(() => log.close())
  const { at } = decodePayload(entries.findLast(({ payload }) => payload.length > 0)!.payload)
  const payload = encodePayload(at, [])
  const segments = await Segment.list(join(directory, LOG_DATABASE))
  const contents = await Promise.all(segments.map((each) => each.read()))
  const { hardState, head } = contents.flatMap(({ records }) => records).at(-1)!
  let { lastIndex, writes } = head
  const term = head.lastTerm
  for (let segment = segments.at(-1)!; lastIndex < head.lastIndex + count; segment = segment.next()) {
    const records: LogRecord[] = []
    while (records.length < RECORDS_PER_SEGMENT / Math.ceil(perWrite / 64)) {
      const values = Array.from({ length: perWrite }, () =>
        encodeEntry({ index: ++lastIndex, term, payload }, term),
      )
      records.push({
        hardState,
        head: { lastIndex, lastTerm: term, writes: ++writes },
        base: undefined,
        entries: values,
      })
    }
    await segment.pack(records)
  }
}

async function startsWith(count: number, perWrite: number): Promise<void> {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await cluster.settled()
  await cluster.node(1).stop()
  await extendLog(cluster.dataDirectory(1), count, perWrite)
  await cluster.node(1).start(SMALLEST_HEAP, undefined, TIMEOUT.timeout)
  await cluster.settled()
  await using keeper = await connect(cluster.addresses)
  await using _lock = await keeper.lock('orders/42', { waitMs: 10_000 })
  const { appliedIndex, shortage } = (await cluster.status(1))!
  assert.ok(appliedIndex > count)
  assert.equal(shortage, '')
}

it('a node with the smallest heap loads and replays a long log, and then grants locks', TIMEOUT, () =>
  startsWith(600_000, 8),
)

for (const [count, perWrite] of [
  [1_800_000, 1_024],
  [600_000, 1],
])
  fullTest(`it does so with ${count} entries in writes of ${perWrite}`, TIMEOUT, () =>
    startsWith(count, perWrite),
  )
