export class SameClusterError extends Error {
  override readonly name = 'SameClusterError'
}
