/**
 * Applies logged renewals and deadlines to sessions. `src/replica/renewals/README.md` explains why most
 * renewals are not logged.
 */
import type { CommandReply, KeepAliveSessions, SetDeadlines } from '../commands/command.js'
import type { EntryEvents } from '../entry-events.js'
import type { SessionRecord } from '../records/generated.js'
import type { Rules } from '../rules.js'
import { isRenewable, NEVER, type Session, type Sessions } from './sessions.js'

interface RenewalContext {
  readonly sessions: Sessions
  readonly entryEvents: EntryEvents
  readonly rules: Rules
  readonly at: number
}

type Expiring = Pick<SessionRecord, 'use' | 'expiry' | 'ttlMs'>

export interface SessionLifetime {
  /** The cluster time of the expiry. It is `NEVER` for a steady session, and for a key without a TTL. */
  readonly expiresAt: number
  /** The TTL, which is set only for a steady session. */
  readonly steadyTtlMs?: number
}

/**
 * True if the session is steady: it has no deadline in the machine, because the leader tracks its renewals.
 */
export function isSteady({ use, expiry }: Pick<Expiring, 'use' | 'expiry'>): boolean {
  return expiry.at === NEVER && use !== 'key'
}

export function lifetimeOf(session: Expiring): SessionLifetime {
  const expiresAt = session.expiry.at
  return isSteady(session) ? { expiresAt, steadyTtlMs: session.ttlMs } : { expiresAt }
}

/**
 * Returns the time until expiry: the whole TTL for a steady session, and undefined for a key without a TTL.
 */
export function ttlLeftMs({ expiresAt, steadyTtlMs }: SessionLifetime, at: number): number | undefined {
  return expiresAt === NEVER ? steadyTtlMs : Math.max(0, expiresAt - at)
}

export function renew({ sessions, entryEvents, rules, at }: RenewalContext, session: Session): void {
  if (!rules.hasSteadySessions || (session.use !== 'client' && session.use !== 'lease'))
    return sessions.setExpiry(session, at + session.ttlMs, 0)
  sessions.setExpiry(session, NEVER, at)
  entryEvents.noteSteady(session.id)
}

/** The reply has the TTL of each session, or 0 if it may not be renewed. */
export function keepAliveSessions(context: RenewalContext, command: KeepAliveSessions): CommandReply {
  const ttlsMs = command.sessions.map(({ session: id, key }) => {
    const session = context.sessions.get(id)
    if (session?.key !== key || session.use === 'key' || !isRenewable(session, context.at)) return 0
    renew(context, session)
    return session.ttlMs
  })
  return { kind: 'renewedEach', ttlsMs }
}

/**
 * Gives steady sessions a deadline of one TTL after their last renewal. Logged renewals count too, because
 * the leader may not have applied them when it proposed the command.
 * @param expire ends a session whose new deadline has already passed
 */
export function setDeadlines(
  { sessions, at }: RenewalContext,
  command: SetDeadlines,
  expire: (session: Session) => void,
): CommandReply {
  for (const { session: id, heardAt } of command.sessions) {
    const session = sessions.get(id)
    if (session === undefined || !isSteady(session)) continue
    sessions.setExpiry(session, Math.max(session.renewedAt, Math.min(heardAt, at)) + session.ttlMs, 0)
    if (session.expiry.at <= at) expire(session)
  }
  return { kind: 'accepted' }
}
