import { type Refusal, RefusalCode } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { DeadlockError, type RefusalName, RefusedError } from './errors.js'

export function toRefusedError({ code, message }: Refusal): RefusedError {
  const name = toRefusalName(RefusalCode[code]) ?? 'INTERNAL'
  return name === 'DEADLOCK' ? new DeadlockError(message) : new RefusedError(name, message)
}

/** Undefined if this client does not know the code. */
export function toRefusalName(name: string | undefined): RefusalName | undefined {
  if (name === undefined || name === 'UNSPECIFIED') return undefined
  return name in RefusalCode && Number.isNaN(Number(name)) ? (name as RefusalName) : undefined
}

/** The session is over: nothing that it held or waited for is left. */
export function isSessionOver({ code }: RefusedError): boolean {
  return code === 'SESSION_EXPIRED' || code === 'SESSION_UNKNOWN' || code === 'SESSION_FOREIGN'
}

/** The request is worth repeating with the same numbers, perhaps at another node. */
export function isTransient({ code }: RefusedError): boolean {
  return code === 'NO_LEADER' || code === 'STOPPING' || code === 'BUSY'
}

/** True if this error of a release means that the session does not hold the claim any more. */
export function isClaimGone({ code }: { readonly code: string }): boolean {
  return code === 'NOT_HELD' || code === 'SESSION_LOST' || code === 'CLOSED'
}
