import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '../../src/client/index.js'
import { eventually } from '../support/harness/eventually.js'
import { PREVIOUS, ReleasedBuild } from '../support/harness/released-build.js'
import { seeded } from '../unit/raft/cluster.js'
import { ChaosCluster } from './chaos-cluster.js'
import { judge } from './judge.js'
import { connectLibraries } from './libraries.js'
import { Nemesis } from './nemesis.js'
import { isReplay, judgeLedger } from './once-ledger.js'
import { plantBug } from './planted-bugs.js'
import { ChaosWorkers, PROGRESS_MS_MAX } from './workers.js'

const MINUTES_PER_COMPACTION_MAX = 20

export interface ChaosSettings {
  readonly minutes: number
  readonly nodes: number
  readonly seed: number
  readonly folder: string
  /** One of `PRODUCT_BUGS`. */
  readonly plant?: string
}

/** Rejects if a promise is broken. The history and the ledger are judged even if the run has failed for another reason. */
export async function runChaos({ minutes, nodes, seed, folder, plant }: ChaosSettings): Promise<void> {
  await using previous = await ReleasedBuild.of(PREVIOUS.commit)
  await using cluster = new ChaosCluster(folder)
  if (plant !== undefined) plantBug(cluster.main, plant)
  // Nodes without the bug would notice that their states differ, and stop.
  await cluster.found(nodes, plant === undefined ? previous.main : cluster.main)
  const random = seeded(seed + 1)
  const workers = new ChaosWorkers(await connectLibraries(cluster, random), random)
  try {
    const nemesis = new Nemesis(cluster, workers, seeded(seed))
    let judgedHolds = 0
    await nemesis.run(minutes, async () => {
      // A violation ends the run early. With doubling, these checks cost at most twice as much as the last one.
      if (workers.holds.length < 2 * judgedHolds) return
      judgedHolds = workers.holds.length
      await judgeRecords(workers, folder)
    })
    const { faults, calmPhases, compactions } = nemesis
    console.log(`${faults} faults, ${calmPhases} calm phases and ${compactions} compactions are over.`)
    await judgeRecords(workers, folder)
    console.log(`Each library now has ${PROGRESS_MS_MAX / 1_000} s to take each name.`)
    const { length } = workers.holds
    await eventually(
      'each library takes each name',
      PROGRESS_MS_MAX,
      () => workers.haveAllHeldSince(length) || undefined,
    ).catch((cause) => {
      throw new Error(`there is no progress; the last errors are:\n${[...workers.errors].join('\n')}`, {
        cause,
      })
    })
    await workers.stop()
    assert.ok(workers.ledger.calls.some(isReplay), 'no result of once was replayed')
    await eventually(
      'nothing is held',
      PROGRESS_MS_MAX,
      async () => (await hasNoClaims(cluster)) || undefined,
    )
    console.log('Each library has taken each name again, and nothing is left held.')
    assert.ok(
      compactions >= Math.floor(minutes / MINUTES_PER_COMPACTION_MAX),
      'the log is compacted too rarely',
    )
    await judgeRecords(workers, folder)
  } catch (error) {
    if (!(error instanceof RejectedRecords)) await judgeRecords(workers, folder).catch(console.error)
    throw error
  } finally {
    void workers.stop()
    for (const library of workers.libraries) await library[Symbol.asyncDispose]()
  }
}

class RejectedRecords extends AggregateError {}

/** Saves and judges the ledger and the history so far. A violation in one does not hide the verdict on the other. */
async function judgeRecords({ holds, ledger: { calls } }: ChaosWorkers, folder: string): Promise<void> {
  writeFileSync(join(folder, 'ledger.json'), JSON.stringify(calls))
  const errors: unknown[] = []
  for (const verdict of [async () => judgeLedger(calls), () => judge(holds, folder)])
    await verdict().then(console.log, (error) => errors.push(error))
  if (errors.length > 0) throw new RejectedRecords(errors, 'the ledger or the history was not accepted')
}

/** The results and marks of `once` stay. */
async function hasNoClaims(cluster: ChaosCluster): Promise<boolean> {
  await using keeper = await connect(cluster.addresses, { tls: cluster.certificatesOf('admin') })
  for await (const { holderCount, waiterCount, memberCount } of keeper.list())
    if (holderCount + waiterCount + memberCount !== 0) return false
  return true
}
