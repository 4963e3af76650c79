/**
 * How long a node may take to send its welcome. The limit grows fourfold with each timeout at that node, up
 * to `maxMs`. Otherwise an overloaded node would answer only clients that have already given up.
 */
export interface AttemptTimeout {
  readonly firstMs: number
  readonly maxMs: number
}

/** Chooses limits that leave time to try several nodes before the session expires. */
export function attemptTimeout(ttlMs: number, connectTimeoutMs: number): AttemptTimeout {
  const firstMs = Math.min(2_000, Math.max(200, ttlMs / 5), connectTimeoutMs / 2)
  return { firstMs, maxMs: Math.max(firstMs, ttlMs / 2) }
}

export function limitAfter({ firstMs, maxMs }: AttemptTimeout, timeouts: number): number {
  return Math.min(maxMs, firstMs * 4 ** timeouts)
}
