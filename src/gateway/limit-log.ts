import type { LineLogger } from '../platform/log/logger.js'

const PERIOD_MS = 1_000
const KINDS_MAX = 8
const periods = new WeakMap<LineLogger, { readonly endMs: number; readonly kinds: Set<string> }>()

/**
 * Logs that a client has reached a limit, because lock libraries often hide such errors. The lines are
 * rate-limited, because clients can cause them at will.
 */
export function logLimit(logger: LineLogger, client: string, reason: string): void {
  const kind = reason.replace(/\d+/g, 'N')
  if (isDue(logger, kind)) logger.warn({ kind, reason, client }, 'a client has reached a limit')
}

/** Logs a write of data that the Redis port has refused. These lines share one rate limit. */
export function logDataWrite(logger: LineLogger, client: string, reason: string): void {
  const kind = 'write of data'
  if (!isDue(logger, kind)) return
  logger.warn(
    { kind, reason, client },
    'the Redis port has refused a write of data: give the cache, queue or rate limit of this client a connection to Redis',
  )
}

function isDue(logger: LineLogger, kind: string): boolean {
  const nowMs = performance.now()
  if (nowMs >= (periods.get(logger)?.endMs ?? 0))
    periods.set(logger, { endMs: nowMs + PERIOD_MS, kinds: new Set() })
  const { kinds } = periods.get(logger)!
  if (kinds.has(kind) || kinds.size >= KINDS_MAX) return false
  kinds.add(kind)
  return true
}
