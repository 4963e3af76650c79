import type { Refused, Request } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { refuse, SESSION_FOREIGN } from '../commands/refusals.js'
import type { SessionRecord } from '../records/generated.js'

/**
 * The kind of session that may make each request. Client sessions may also make operator requests. With
 * `any`, the request's handler decides.
 */
const MADE_BY: Readonly<Record<Request['op'], 'client' | 'operator' | 'any'>> = {
  acquire: 'client',
  acquireAny: 'client',
  release: 'client',
  cancel: 'client',
  update: 'client',
  downgrade: 'client',
  finish: 'client',
  forceRelease: 'operator',
  requestRelease: 'operator',
  suspend: 'operator',
  resume: 'operator',
  resize: 'operator',
  settle: 'operator',
  runSchedule: 'operator',
  forgetSchedule: 'operator',
  swap: 'any',
  grantLease: 'any',
  unknownRequest: 'any',
}

const ONLY_INTERVENTIONS = refuse(
  'INVALID',
  'a session with for_interventions serves only interventions, in slot 0; open an ordinary session',
)

/**
 * Refuses a request that this kind of session does not serve. The refusal is not stored, because it never
 * changes.
 */
export function checkUse({ use }: Pick<SessionRecord, 'use'>, { op, slot }: Request): Refused | undefined {
  if (use === 'operator') return MADE_BY[op] === 'operator' && slot === 0 ? undefined : ONLY_INTERVENTIONS
  return use === 'client' || MADE_BY[op] === 'any' ? undefined : SESSION_FOREIGN
}

/**
 * The kinds of sessions that hold nothing, and can be opened even in a full cluster. Each kind is counted
 * under a pseudo-user, whose name no real user can have.
 */
export const RESERVED_SESSIONS = {
  adapter: {
    account: '\0',
    max: LIMITS.adapterSessionsMax,
    ttlMs: LIMITS.adapterTtlMs,
    remedy: 'use fewer credentials, or try again later',
  },
  operator: {
    account: '\0operator',
    max: LIMITS.operatorSessionsMax,
    ttlMs: LIMITS.operatorTtlMs,
    remedy: 'end some, or try again later',
  },
} as const
