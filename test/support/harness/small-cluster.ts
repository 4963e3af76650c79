import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { initNode } from './init.js'
import { SmallDisk } from './mounts.js'

/** A node keeps 128 MiB and sixteen times this in reserve. */
const SMALL = { checkpointMiB: 1 }
const DISK_MIB = 224
/** Free space that is less than the reserve. */
export const LOW_MIB = 40

/** A cluster whose nodes have small disks. */
export class SmallCluster implements AsyncDisposable {
  private constructor(
    readonly cluster: LocalCluster,
    /** By node. */
    readonly disks: ReadonlyMap<number, SmallDisk>,
  ) {}

  static async start(): Promise<SmallCluster> {
    const cluster = await LocalCluster.create(SMALL)
    const disks = new Map(
      cluster.nodes.map(({ id }) => [id, new SmallDisk(cluster.dataDirectory(id), DISK_MIB)]),
    )
    const small = new SmallCluster(cluster, disks)
    // The disks hide what was in their directories.
    for (const { id } of cluster.nodes) await initNode(`${cluster.directory}/node-${id}.yaml`, id)
    await Promise.all(cluster.nodes.map((node) => node.start()))
    await cluster.leader()
    return small
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.cluster.nodes.map((node) => node.stop()))
    for (const disk of this.disks.values()) await disk[Symbol.asyncDispose]()
    await this.cluster.stop()
  }
}
