import { type LockkeeperError, type LockLostError, plainText } from './errors.js'

/** An event in the life of a keeper's session. */
export type KeeperEvent =
  /** A renewal was acknowledged `lateMs` after it was due, which is more than a sixth of the TTL. */
  | { readonly kind: 'lateRenewal'; readonly lateMs: number }
  /** The session will be lost in `remainingMs`, unless a renewal is acknowledged. */
  | { readonly kind: 'unsure'; readonly remainingMs: number }
  /** A renewal was acknowledged, so the unsure session is held again. */
  | { readonly kind: 'recovered' }
  | { readonly kind: 'lost'; readonly error: LockkeeperError }
  /** One lock was taken by force; the session continues. */
  | { readonly kind: 'forced'; readonly error: LockLostError }
  | { readonly kind: 'disconnected'; readonly address: string; readonly error: LockkeeperError }
  /** The session has moved to a new connection, after a failure or to follow the leader. */
  | { readonly kind: 'moved'; readonly address: string; readonly nodeId: number }
  /** `close()` has finished. */
  | { readonly kind: 'closed' }

/** A logger such as `console`, pino or winston. */
export interface KeeperLogger {
  info(message: string): void
  warn(message: string): void
}

export function logEvent(logger: KeeperLogger, event: KeeperEvent): void {
  const [level, message] = lineOf(event)
  logger[level](`lockkeeper: ${message}`)
}

function lineOf(event: KeeperEvent): [level: keyof KeeperLogger, message: string] {
  switch (event.kind) {
    case 'lateRenewal':
      return [
        'warn',
        `a renewal was ${event.lateMs} ms late; check for a blocked event loop or a slow network`,
      ]
    case 'unsure':
      return ['warn', `renewals are not acknowledged; all locks are lost in ${event.remainingMs} ms`]
    case 'recovered':
      return ['info', 'renewals are acknowledged again']
    case 'lost':
    case 'forced':
      return ['warn', event.error.message]
    case 'disconnected':
      return ['warn', `disconnected from ${event.address}: ${plainText(event.error.message)}`]
    case 'moved':
      return ['info', `the session continues on node ${event.nodeId} at ${event.address}`]
    case 'closed':
      return ['info', 'closed']
  }
}
