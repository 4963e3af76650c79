import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { type LoadOptions, ownLocks, runLoad, withKeepers } from './load.js'
import { NodeWatch, startWatched } from './node-watch.js'

export interface FullLoadOptions extends LoadOptions {
  readonly connections: number
  readonly nodes: number
  readonly secure?: boolean
  /** Watch the nodes, from the beginning of the warm-up. That wakes each of them every 2 ms. */
  readonly stalls?: boolean
}

/** Workers acquire and release their own locks as fast as they can. */
export async function measureFullLoad(options: FullLoadOptions) {
  const { workers, connections, nodes, secure: isSecure = false, stalls } = options
  await using cluster = await LocalCluster.create({ nodes, isSecure })
  await (stalls ? startWatched(cluster, {}) : Promise.all(cluster.nodes.map((node) => node.start())))
  await cluster.settled()
  process.env.LOCKKEEPER_TLS = cluster.tls
  return await withKeepers(cluster.addresses, connections, async (keepers) => {
    const watch = stalls ? new NodeWatch(cluster) : undefined
    const { figures } = await runLoad(options, ownLocks(keepers))
    const load = { workers, connections, nodes, isSecure, ...figures }
    if (watch === undefined) return { loads: [load] }
    const watched = watch.stop()
    return { loads: [{ ...load, elections: watch.elections() }], nodes: watched }
  })
}
