import type { LineLogger } from '../platform/log/logger.js'

const PERIOD_MS = 1_000
const KINDS_MAX = 8
const periods = new WeakMap<LineLogger, { readonly endMs: number; readonly kinds: Set<string> }>()

/**
 * Lock libraries hide many errors, or report them as a lock that is taken, so operators must find limits in the log.
 * Clients can cause these at will, and must not crowd out the other lines of the gateway.
 */
export function logLimit(logger: LineLogger, client: string, reason: string): void {
  const nowMs = performance.now()
  if (nowMs >= (periods.get(logger)?.endMs ?? 0))
    periods.set(logger, { endMs: nowMs + PERIOD_MS, kinds: new Set() })
  const { kinds } = periods.get(logger)!
  const kind = reason.replace(/\d+/g, 'N')
  if (kinds.has(kind) || kinds.size >= KINDS_MAX) return
  kinds.add(kind)
  logger.warn({ kind, reason, client }, 'a client has reached a limit')
}
