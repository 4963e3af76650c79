import type { Request } from './command.js'
import { hashCommand } from './generated.js'

const SEED = 0x6c6f636b

/**
 * Hashes a request without its slot and seq, to detect a different request that reuses those numbers. A hash
 * of 0 matches any request.
 */
export function hashRequest(request: Request): number {
  if (request.op === 'cancel' || request.op === 'unknownRequest') return 0
  // `dropsResult` is left out, because the proposing node sets it, so two copies of a request may differ in
  // it.
  const sent = 'dropsResult' in request && request.dropsResult ? { ...request, dropsResult: false } : request
  return hashCommand(SEED, sent) || 1
}
