/** A bug in this program. The node that detects it stops, because its state can no longer be trusted. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

/** Throws an `InvariantError` unless `condition` holds. Assertions stay on in production. */
export function assert(condition: boolean, invariant: string, figures: object = {}): asserts condition {
  if (!condition) throw new InvariantError(`broken invariant: ${invariant} ${JSON.stringify(figures)}`)
}
