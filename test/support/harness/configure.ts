import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { ConfiguredNode } from '../../../src/platform/config/config.js'

/** Changes the entry of one node in the configuration files of all. Each reads it at its next start. */
export async function configure(
  cluster: LocalCluster,
  id: number,
  change: Partial<ConfiguredNode>,
): Promise<void> {
  for (const node of cluster.nodes) {
    const file = join(cluster.directory, `node-${node.id}.yaml`)
    const config = parse(await readFile(file, 'utf8'))
    Object.assign(config.nodes[id - 1], change)
    await writeFile(file, stringify(config))
  }
}
