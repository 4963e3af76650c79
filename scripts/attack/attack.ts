import type { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'

/** One way in which a client or a peer misbehaves. Its traffic goes to this cluster only, and is bounded in count and time. */
export interface Attack {
  /** One line: what happens to the cluster. */
  readonly summary: string
  /** The number of nodes; 3 by default. */
  readonly nodes?: number
  /** With TLS. */
  readonly isSecure?: boolean
  /** How much the log grows between two checkpoints of a node; as in production by default. */
  readonly checkpointMiB?: number
  /** Added to the environment of each node, for limits that the attack is about. */
  readonly nodeEnv?: NodeJS.ProcessEnv
  /** Files and sockets that each node may have open; as many as this process by default. */
  readonly descriptorsMax?: number
  /** How many leaders the attack kills itself. Each explains one election, and one node that has ended. */
  readonly leadersKilled?: number
  /** What must exist before the attack; nothing is measured meanwhile. */
  readonly prepare?: (cluster: LocalCluster) => Promise<void>
  /**
   * Resolves at the end, with additional figures to print. All its sockets and clients are closed by then. Refusals
   * of its requests are figures, not errors.
   */
  readonly run: (cluster: LocalCluster) => Promise<Readonly<Record<string, number | string>>>
}
