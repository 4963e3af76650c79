import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Keeper } from '../../../src/client/index.js'
import { AttachRequest, AttachResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type LoadOptions, ownLocks, type RunCycle, runLoad, withKeepers } from '../load.js'
import { quantile } from '../quantile.js'
import {
  mark,
  marks,
  nowUs,
  observe,
  STAGES,
  type Stage,
  type StageMark,
  tracedIn,
  tracedName,
} from './marks.js'

const PROBES = new URL('./node-probes.js', import.meta.url).href

export interface StageRow {
  readonly stage: string
  /** Since the stage before, in µs. */
  readonly p50Us: number
  readonly p99Us: number
}

/** Runs the load on three nodes, and follows the acquires of one worker through all processes. */
export async function traceStages(load: LoadOptions, sessions: number): Promise<StageRow[]> {
  await using cluster = await LocalCluster.create()
  await Promise.all(cluster.nodes.map((node) => node.start({ NODE_OPTIONS: `--import ${PROBES}` })))
  const leader = await cluster.settled()
  await withKeepers(cluster.clientAddress(leader.id), sessions, (keepers) => {
    // Neither the first nor the last in the frames that the workers share.
    const traced = Math.floor(load.workers / 2)
    return runLoad(load, (worker) =>
      worker === traced ? tracedCycle(keepers[worker % sessions]!, load.warmUpMs) : ownLocks(keepers)(worker),
    )
  })
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  const ofNodes = cluster.nodes.flatMap(
    (node): StageMark[] => JSON.parse(/^\{"marks".*/m.exec(node.output())![0]).marks,
  )
  return stageRows([...marks, ...ofNodes])
}

function tracedCycle(keeper: Keeper, warmUpMs: number): RunCycle {
  const fromMs = performance.now() + warmUpMs
  let count = 0
  let receivedUs = 0
  observe(AttachRequest, 'encode', () => (writer) => {
    const frame = writer.finish()
    // `finish` has emptied the writer.
    writer.raw(frame)
    mark(tracedIn(frame), 'encoded by the client')
  })
  observe(AttachResponse, 'decode', () => {
    receivedUs = nowUs()
  })
  return async () => {
    const name = tracedName(count++)
    if (performance.now() >= fromMs) mark(name, 'called')
    const lock = await keeper.lock(name)
    mark(name, 'promise resolved')
    marks.push([name, 'received by the client', receivedUs])
    await lock.release()
  }
}

/** Of two followers, the one that reaches a stage first counts. */
function stageRows(all: readonly StageMark[]): StageRow[] {
  const byName = new Map<string, Map<Stage, number>>()
  for (const [name, stage, atUs] of all) {
    const times = byName.get(name) ?? new Map<Stage, number>()
    byName.set(name, times.set(stage, Math.min(atUs, times.get(stage) ?? atUs)))
  }
  const complete = [...byName.values()].filter((times) => times.size > STAGES.length)
  const row = (stage: string, from: Stage, to: Stage): StageRow => {
    const tookUs = complete.map((times) => times.get(to)! - times.get(from)!).sort((a, b) => a - b)
    return { stage, p50Us: quantile(tookUs, 0.5), p99Us: quantile(tookUs, 0.99) }
  }
  return [
    ...STAGES.slice(1).map((stage, k) => row(stage, STAGES[k]!, stage)),
    row('total', 'called', 'promise resolved'),
    row("meanwhile: the leader's write", 'in a log entry', 'leader has synced'),
  ]
}
