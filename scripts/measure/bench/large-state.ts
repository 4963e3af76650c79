import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import { checkpointTables } from './checkpoints.js'
import { fewLocks, HeldLocks, sessionsFor } from './held-locks.js'
import { type LoadOptions, runLoad, withKeepers } from './load.js'
import { startWatched } from './node-watch.js'

const HEAP_PROBE = new URL('./heap-probe.js', import.meta.url).href
/** A first run on cold processes would make the second look better than it is. */
const COLD_WARM_UPS = 4
const WAIT_MS_MAX = 120_000
const POLL_MS = 50

export interface LargeStateOptions extends LoadOptions {
  readonly held: number
  readonly connections: number
  readonly nodes: number
}

/**
 * Runs the same load with a thousand locks held, and then with `held`. Afterwards, a follower is killed twice: it restarts
 * at once (`restartMs`), and after it has missed the load for `measuredMs` (`catchUpMs`). A figure is NaN if the follower
 * ends, or takes more than two minutes.
 */
export async function measureLargeState(options: LargeStateOptions) {
  const { held, workers, nodes } = options
  const few = fewLocks(held, workers)
  if (nodes < 3) throw new Error('--held kills a follower, so --nodes must be at least 3')
  await using cluster = await LocalCluster.create({ nodes, logLevel: 'debug' })
  await startWatched(cluster, { NODE_OPTIONS: `--expose-gc --import ${HEAP_PROBE}` })
  const follower = cluster.others((await cluster.leader()).id)[0]!
  const connections = Math.max(options.connections, sessionsFor(held))
  return await withKeepers(cluster.addresses, connections, async (keepers) => {
    const locks = new HeldLocks(keepers)
    const run = (load: LoadOptions) => runLoad(load, (worker) => locks.cycleOf(worker, workers))
    const measureWith = async (count: number, warmUpMs: number) => {
      await locks.growTo(count)
      const { figures, timeline } = await run({ ...options, warmUpMs })
      await untilCaughtUp(cluster, follower)
      return { held: count, connections, ...figures, liveBytes: await liveBytes(follower), timeline }
    }
    const { timeline: _, ...small } = await measureWith(few, COLD_WARM_UPS * options.warmUpMs)
    const { timeline, ...large } = await measureWith(held, options.warmUpMs)
    const checkpoints = await checkpointTables(cluster, timeline)
    await follower.kill()
    const restartMs = await timeRestart(cluster, follower)
    await follower.kill()
    const missed = await run({ ...options, warmUpMs: 0 })
    const summary = {
      relativeSpeed: Number((large.cyclesPerSecond / small.cyclesPerSecond).toFixed(2)),
      bytesPerLock: Math.round((large.liveBytes - small.liveBytes) / (held - few)),
      restartMs,
      missedCycles: missed.timeline.count(),
      catchUpMs: await timeRestart(cluster, follower),
    }
    return { loads: [small, large], ...checkpoints, summary: [summary] }
  })
}

/** From the start of the process until it has applied all that was committed by then. */
async function timeRestart(cluster: LocalCluster, node: NodeProcess): Promise<number> {
  const beganMs = performance.now()
  // `restart` stops waiting for a slow node earlier than `untilCaughtUp` does.
  await node.restart().catch(() => undefined)
  return (await untilCaughtUp(cluster, node)) ? Math.round(performance.now() - beganMs) : Number.NaN
}

async function untilCaughtUp(cluster: LocalCluster, node: NodeProcess): Promise<boolean> {
  const other = cluster.others(node.id)[0]!
  let commitIndex: number | undefined
  return await until(node, async () => {
    commitIndex ??= (await cluster.status(other.id))?.commitIndex
    return commitIndex !== undefined && ((await cluster.status(node.id))?.appliedIndex ?? 0) >= commitIndex
  })
}

async function liveBytes(node: NodeProcess): Promise<number> {
  const from = Buffer.byteLength(node.output())
  const logged = () => Number(/"liveBytes":(\d+)\}/.exec(node.output(from))?.[1])
  if (node.pid !== undefined) process.kill(node.pid, 'SIGUSR2')
  await until(node, async () => logged() > 0)
  return logged()
}

/** Resolves with false if the node ends first, or takes too long. */
async function until(node: NodeProcess, isDone: () => Promise<boolean>): Promise<boolean> {
  const endMs = performance.now() + WAIT_MS_MAX
  for (; node.isRunning && performance.now() < endMs; await sleep(POLL_MS)) if (await isDone()) return true
  return false
}
