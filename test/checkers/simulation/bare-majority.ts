import { type NodeId, quorumValue } from '../../../raft/index.js'
import type { Paths } from '../../../src/testing/simulated/paths.js'
import { hostOf } from '../../../src/testing/simulated/peer-link.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { Cluster } from './cluster.js'
import type { History } from './history.js'

export interface BareMajorityParts {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly history: History
  readonly paths: Paths
  readonly cluster: Cluster
}

const WITHIN_MS = 30_000
const ATTEMPT_MS = 500

/**
 * Chooses a random majority that can spare no node, cuts off all other nodes, and demands that it commits a write (P10). Call it
 * before the nodes that were away have caught up. Resolves with false if nothing was shown, because the members changed meanwhile.
 */
export async function demandBareMajority({
  world,
  random,
  history,
  paths,
  cluster,
}: BareMajorityParts): Promise<boolean> {
  const isMajority = (ids: readonly NodeId[]): boolean =>
    cluster.checks.configurations.every(
      (config) => quorumValue(config, (id) => (ids.includes(id) && !cluster.isGone(id) ? 1 : 0)) === 1,
    )
  let chosen = cluster.ids
  for (const untried = cluster.ids; untried.length > 0;) {
    const [spare] = untried.splice(random.integer(0, untried.length - 1), 1)
    const rest = chosen.filter((id) => id !== spare)
    if (isMajority(rest)) chosen = rest
  }
  history.note('all', `only ${chosen.join(', ')} can communicate`)
  const mend = isolate(
    paths,
    cluster,
    cluster.ids.filter((id) => !chosen.includes(id)),
  )
  let hasWritten = false
  const isOver = (): boolean => hasWritten || history.breach !== undefined
  const onWritten = (): void => {
    hasWritten = true
  }
  for (const endMs = world.nowMs + WITHIN_MS; !isOver() && isMajority(chosen);) {
    if (world.nowMs > endMs) history.broken('P10 availability: a bare majority makes progress', { chosen })
    for (const id of chosen) cluster.node(id)?.writeIfLeading(onWritten)
    await world.run(world.nowMs + ATTEMPT_MS, isOver)
  }
  mend()
  return hasWritten
}

/** Cuts each of these nodes off from all others. Returns a function that ends this. */
export function isolate(paths: Paths, cluster: Cluster, ids: readonly NodeId[]): () => void {
  const hosts = cluster.ids.map(hostOf)
  return paths.cut(ids.map(hostOf).flatMap((a) => hosts.flatMap((b) => [[a, b] as const, [b, a] as const])))
}
