/**
 * Returns advice for a node that waits with an empty data directory. Creating a cluster is suggested last,
 * and never if one is known to exist, because two clusters would grant the same locks.
 */
export function remediesForEmpty(clusterExists: boolean): string[] {
  const mount = 'If the data still exists, mount its volume, or start the nodes that have it.'
  const restore = 'use "lockkeeper restore": see "All is lost" in docs/operate/disasters.md.'
  return clusterExists
    ? [
        mount,
        `If most nodes have lost theirs, ${restore}`,
        'The cluster exists: a member rejoins by itself, and a new node needs "lockkeeper members add".',
      ]
    : [
        mount,
        `If it is lost, ${restore}`,
        'Only if this cluster has never run, create it with "lockkeeper init" on a majority of its nodes.',
      ]
}
