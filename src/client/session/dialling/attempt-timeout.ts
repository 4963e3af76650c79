/**
 * How long a node may take to send its welcome. Four times as long each time that this node took longer, up to `maxMs`:
 * when thousands of clients look for a node at the same time, it would otherwise work for those that have just given up,
 * and hardly any would be attached.
 */
export interface AttemptTimeout {
  readonly firstMs: number
  readonly maxMs: number
}

/** Several nodes can be tried before the session expires. */
export function attemptTimeout(ttlMs: number, connectTimeoutMs: number): AttemptTimeout {
  const firstMs = Math.min(2_000, Math.max(200, ttlMs / 5), connectTimeoutMs / 2)
  return { firstMs, maxMs: Math.max(firstMs, ttlMs / 2) }
}

/** @param timeouts how often this address has taken too long */
export function limitAfter({ firstMs, maxMs }: AttemptTimeout, timeouts: number): number {
  return Math.min(maxMs, firstMs * 4 ** timeouts)
}
