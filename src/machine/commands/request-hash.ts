import type { Request } from './command.js'
import { hashCommand } from './generated.js'

const SEED = 0x6c6f636b

/**
 * A hash of a request without its slot and seq, to recognize another request with the same numbers. 0: any request is
 * taken for a repetition of this one.
 */
export function hashRequest(request: Request): number {
  if (request.op === 'cancel' || request.op === 'unknownRequest') return 0
  // Each node sets this flag by itself, so two copies of one request may differ in it.
  const sent = 'dropsResult' in request && request.dropsResult ? { ...request, dropsResult: false } : request
  return hashCommand(SEED, sent) || 1
}
