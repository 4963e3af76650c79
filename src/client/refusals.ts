import { type Refusal, RefusalCode } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { DeadlockError, type RefusalName, RefusedError } from './errors.js'

export function toRefusedError({ code, message }: Refusal): RefusedError {
  const name = toRefusalName(RefusalCode[code]) ?? 'INTERNAL'
  return name === 'DEADLOCK' ? new DeadlockError(message) : new RefusedError(name, message)
}

export function toRefusalName(name: string | undefined): RefusalName | undefined {
  if (name === undefined || name === 'UNSPECIFIED') return undefined
  return name in RefusalCode && Number.isNaN(Number(name)) ? (name as RefusalName) : undefined
}

/** True if the refusal means that the session and all its claims have ended. */
export function isSessionOver({ code }: RefusedError): boolean {
  return code === 'SESSION_EXPIRED' || code === 'SESSION_UNKNOWN' || code === 'SESSION_FOREIGN'
}

/** True if the request is worth repeating with the same slot and seq, perhaps at another node. */
export function isTransient({ code }: RefusedError): boolean {
  return code === 'NO_LEADER' || code === 'STOPPING' || code === 'BUSY'
}

/** True if a release failed because the session no longer holds the claim. */
export function isClaimGone({ code }: { readonly code: string }): boolean {
  return code === 'NOT_HELD' || code === 'SESSION_LOST' || code === 'CLOSED'
}
