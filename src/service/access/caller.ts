import type { BeginAudit } from '../audit-log/audit.js'
import type { ClientIdentity } from './client-identity.js'
import type { Permission } from './permissions.js'

export interface ConnectedClient {
  /** Identifies the connection. The work queues share time fairly among connections: see `UserConnection`. */
  readonly connection: unknown
  readonly principal: ClientIdentity
  /** Undefined if this node has no audit log. */
  readonly audit?: BeginAudit | undefined
  /** The time left until the caller's deadline, or infinity if there is none. */
  readonly remainingMs: number
  /**
   * `action` is called once if the caller has left, or leaves before the call has ended. It is never called
   * synchronously.
   */
  readonly onGone: (action: () => void) => void
  /** Call this when the request's claim has begun to wait in a lock queue. */
  readonly onQueued?: (() => void) | undefined
}

/** The client of a call, with its permission to make that call. */
export interface Caller extends ConnectedClient {
  readonly permission: Permission
  /**
   * A longer time limit, which applies if the node has a leader when the normal limit expires. It ends early
   * if this node falls behind the cluster's commits.
   */
  readonly slowCommitMs?: number
}

/**
 * Like `onGone`, but returns a function that removes `action`. Without that removal, a client that keeps its
 * call open after the response would keep the call's data in memory.
 */
export function listenWhileWaiting(client: Pick<ConnectedClient, 'onGone'>, action: () => void): () => void {
  const listener: { action?: (() => void) | undefined } = { action }
  client.onGone(() => listener.action?.())
  return () => {
    listener.action = undefined
  }
}
