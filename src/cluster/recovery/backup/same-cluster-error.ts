/** The new cluster has the name of the one that was backed up. */
export class SameClusterError extends Error {
  override readonly name = 'SameClusterError'
}
