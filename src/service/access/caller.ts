import type { BeginAudit } from '../audit-log/audit.js'
import type { ClientIdentity } from './client-identity.js'
import type { Permission } from './permissions.js'

/** The client of one call, as its connection knows it. */
export interface ConnectedClient {
  /** Callers on the same connection share its turns of the work queues. See also `UserConnection`. */
  readonly connection: unknown
  readonly principal: ClientIdentity
  /** Undefined: this node has no audit log. */
  readonly audit?: BeginAudit | undefined
  /** Until the caller's own deadline; infinite if there is none. */
  readonly remainingMs: number
  /** `action` is called once if the caller has left, or leaves before the call has ended. It is never called synchronously. */
  readonly onGone: (action: () => void) => void
  /** To be called when the request has entered a queue. */
  readonly onQueued?: (() => void) | undefined
}

/** The same, and whether it may make this call. */
export interface Caller extends ConnectedClient {
  readonly permission: Permission
  /**
   * If this node knows a leader when `remainingMs` runs out, the cluster may only be slow. The call then waits this long in all, unless the
   * cluster commits without this node.
   */
  readonly slowCommitMs?: number
}

/**
 * Like `onGone`, but returns a function that removes `action`. A client can keep its call open after the response, and `action` would keep in
 * memory whatever the call has worked on.
 */
export function listenWhileWaiting(client: Pick<ConnectedClient, 'onGone'>, action: () => void): () => void {
  const listener: { action?: (() => void) | undefined } = { action }
  client.onGone(() => listener.action?.())
  return () => {
    listener.action = undefined
  }
}
