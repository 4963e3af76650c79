import type { ClaimId } from '../../machine/commands/command.js'
import { LIMITS } from '../../machine/commands/limits.js'
import type { PolicyVerb } from '../../machine/commands/policy.js'
import type { NameChange } from '../../machine/names/name-change.js'
import type { KeyId } from '../../protocol/key-calls.js'
import type {
  AccessPolicy,
  SessionCredentials,
  SetAccessPolicyRequest,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { METHODS } from '../../protocol/methods.js'
import type { CodeName } from '../../protocol/refusal.js'
import type { ClientIdentity } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'
import { toPolicy, type WholePolicy } from '../messages/policy-messages.js'
import type { ServiceContext } from '../service-context.js'
import { AttemptLimit } from './attempt-limit.js'
import type { AuditLog } from './audit-log.js'
import { policyChanges, resultLimitChanges } from './policy-changes.js'

export type AuditedMethod = keyof typeof METHODS
export type AuditedResult = CodeName | 'OK'

export interface EndAudit {
  /** Call this once, when the call has ended. `response` is the call's response message, encoded or not. */
  (result: AuditedResult, response?: unknown): void
  /**
   * Call this when the request begins to wait as `claim`. The record then uses the claim's names, which frees
   * the request's copy of them.
   */
  readonly onQueued: (claim: ClaimId) => void
}
/**
 * Call this for each call of a client, and for each operation in an Attach stream. A stream passes its
 * `session`, with the bound key.
 */
export type BeginAudit = (method: AuditedMethod, request: object, session?: SessionCredentials) => EndAudit

/**
 * Both settings record interventions, and calls refused for lack of permission. `all` adds the operations
 * that change a lock.
 */
export type AuditedOperations = 'interventions' | 'all'

/**
 * When each call is recorded. A permission marks an intervention, which is recorded with either setting.
 * `with all` needs `operations: all`. Any call is recorded if it is refused for lack of permission, subject
 * to `AttemptLimit`.
 */
const RECORDED: { readonly [M in AuditedMethod]: PolicyVerb | 'with all' | 'if refused' } = {
  attach: 'if refused',
  openSession: 'if refused',
  keepAlive: 'if refused',
  keepAliveSessions: 'if refused',
  closeSession: 'with all',
  // An acquire with `steal` is an intervention.
  acquire: 'with all',
  acquireAny: 'with all',
  release: 'with all',
  cancel: 'with all',
  update: 'with all',
  downgrade: 'with all',
  finish: 'with all',
  forceRelease: 'force',
  requestRelease: 'release-others',
  suspend: 'force',
  resume: 'force',
  resize: 'force',
  settle: 'force',
  runSchedule: 'force',
  forgetSchedule: 'force',
  getName: 'if refused',
  listNames: 'if refused',
  listSchedules: 'if refused',
  listClaims: 'if refused',
  listSessions: 'if refused',
  watch: 'if refused',
  getStatus: 'if refused',
  backup: 'backup',
  addMember: 'members',
  updateMember: 'members',
  promoteMember: 'members',
  removeMember: 'members',
  transferLeadership: 'members',
  listMembers: 'if refused',
  getAccessPolicy: 'if refused',
  setAccessPolicy: 'admin',
  endSession: 'admin',
  setResultQuota: 'admin',
  listResultUsers: 'if refused',
  // A `forgetResults` with `confirmed` is an intervention.
  forgetResults: 'if refused',
  revokeCertificates: 'admin',
  listRevocations: 'if refused',
  getDiagnostics: 'admin',
  setLogLevel: 'admin',
  checkAccess: 'if refused',
  readKeys: 'if refused',
  watchKeys: 'if refused',
  watchFreed: 'if refused',
  // A write to another user's key is also recorded as a `forceRelease`.
  swap: 'with all',
  grantLease: 'if refused',
  renewLease: 'if refused',
  getLease: 'if refused',
  revokeLease: 'with all',
}

const NO_PERMISSION: ReadonlySet<AuditedResult> = new Set([
  'PERMISSION_DENIED',
  'UNAUTHENTICATED',
  'SESSION_FOREIGN',
])
/** After these results, the call may still have taken effect. */
const UNCERTAIN: ReadonlySet<AuditedResult> = new Set([
  'CANCELLED',
  'TIMEOUT',
  'NO_LEADER',
  'STOPPING',
  'INTERNAL',
])

/**
 * The request fields that are recorded, unless they have their default value. Other fields may be secret or
 * large. A text field listed here must be limited to the length of a name, which `isTooLarge` assumes.
 */
const REQUEST_FIELDS = [
  'steal',
  'token',
  'note',
  'forMs',
  'id',
  'peerAddress',
  'clientAddress',
  'level',
  'quotaBytes',
  'lease',
  'capacity',
  'unset',
  'selector',
  'undo',
  'rejoins',
  'notDone',
  'failed',
  'prefix',
  'confirmed',
]
const RESPONSE_FIELDS = [
  'token',
  'grants',
  'count',
  'revision',
  'leaderId',
  'wasOpen',
  'outcome',
  'recorded',
  'dueMs',
]

const NAMES_MAX: { readonly [M in AuditedMethod]?: number } = {
  swap: LIMITS.swapKeysMax,
  acquireAny: LIMITS.candidateNamesMax,
}

/** The most characters recorded for the details of a refused request, whose size nothing else has checked. */
const REFUSED_DETAILS_MAX = 1_000

/** The event that is recorded for each way in which a hold can end. Closing a session counts as a release. */
const END_EVENTS: { readonly [Reason in NameChange['reason']]?: string } = {
  released: 'lock released',
  closed: 'lock released',
  expired: 'lock lost',
  forced: 'lock lost',
}

interface SessionFields {
  readonly session: number
  readonly label: string
}

/** What the audit keeps of a call while it waits. The request itself is omitted, because it may be large. */
interface AuditedCall {
  readonly client: ClientIdentity
  readonly address: string
  readonly method: AuditedMethod
  readonly session: () => SessionFields | undefined
  readonly details: {
    names: readonly string[]
    readonly steal?: boolean
    readonly confirmed?: boolean
    readonly prefix?: string
  }
  /** For a call that sets the access policy: the policy when the call began, and the requested one. */
  readonly policy: { readonly before: WholePolicy; readonly after: AccessPolicy } | undefined
}

export class Audit {
  readonly #context: ServiceContext
  readonly #log: Pick<AuditLog, 'record'>
  readonly #recordsAll: boolean
  readonly #attempts: AttemptLimit
  /** Entries up to this index are skipped, because an earlier process may have recorded them. */
  readonly #replayedIndex: number

  constructor(context: ServiceContext, log: Pick<AuditLog, 'record'>, operations: AuditedOperations) {
    this.#context = context
    this.#log = log
    this.#replayedIndex = context.replica.status.lastIndex
    this.#recordsAll = operations === 'all'
    this.#attempts = new AttemptLimit(context.clock, (client, attempts) =>
      log.record({ event: 'attempts not recorded', client, attempts }),
    )
    if (this.#recordsAll) context.attachments.onEachChange((change) => this.#onChange(change))
  }

  /** Records how many attempts the rate limit has left out in the current interval. */
  stop(): void {
    this.#attempts.stop()
  }

  of(client: ClientIdentity, address: string): BeginAudit {
    return (method, request, attached) => {
      const { rules: before } = this.#context.replica.machine.access
      const { policy: after } = request as Partial<SetAccessPolicyRequest>
      const details = { names: this.#namesIn(request), ...fieldsOf(request, REQUEST_FIELDS) }
      const shown = (request as { session?: SessionCredentials }).session
      const session = this.#sessionOf(attached ?? shown, attached === undefined ? client.name : '')
      const call = { client, address, method, session, details, policy: after && { before, after } }
      const onQueued = (claim: ClaimId): void => {
        details.names = this.#context.replica.machine.claims.get(claim)?.names ?? details.names
      }
      const end = (result: AuditedResult, response?: unknown): void => this.#end(call, result, response)
      return Object.assign(end, { onQueued })
    }
  }

  #end(call: AuditedCall, result: AuditedResult, response: unknown): void {
    const { client, address, method, details, policy } = call
    const kind = details.steal || details.confirmed ? 'force' : RECORDED[method]
    const isRecorded = kind === 'with all' ? this.#recordsAll : kind !== 'if refused'
    if (!isRecorded && !NO_PERMISSION.has(result)) return
    const mayHaveEffect = result === 'OK' || (UNCERTAIN.has(result) && this.#mayBePerformed(call, kind))
    if (!mayHaveEffect && !this.#attempts.admit(client.name)) return
    const fields = {
      client: client.name,
      roles: client.roles,
      address,
      ...call.session(),
      call: method,
      ...(mayHaveEffect ? details : shortened(details)),
      ...(mayHaveEffect && policy && { changes: changesOf(policy.before, toPolicy(policy.after)) }),
      result,
      ...fieldsOf(decoded(method, response), RESPONSE_FIELDS),
      applied: this.#context.replica.appliedIndex,
    }
    this.#log.record(fields, kind === 'with all' && mayHaveEffect ? 'routine' : 'important')
  }

  /**
   * Returns a function that gives the session of a call. The lookup happens now, because the session may end
   * before the call, and again later if it finds nothing. The key is checked, so that a client can't
   * attribute its call to another's session. For `owner`, see `boundKey`.
   */
  #sessionOf(shown: SessionCredentials | undefined, owner: string): AuditedCall['session'] {
    if (shown === undefined) return () => undefined
    const { id, key } = shown
    const find = () => this.#context.replica.machine.sessions.get(id)
    const known = find()
    return () => {
      const session = known ?? find()
      return session?.key === boundKey(key, owner) ? { session: id, label: session.label } : undefined
    }
  }

  /**
   * False if a call whose outcome is unknown is certain to be refused, because it is too large or not
   * permitted.
   */
  #mayBePerformed(
    { client, method, details, policy }: AuditedCall,
    kind: (typeof RECORDED)[AuditedMethod],
  ): boolean {
    const namesMax = NAMES_MAX[method] ?? LIMITS.namesPerClaimMax
    if (isTooLarge(details, namesMax) || (method === 'setAccessPolicy' && policy === undefined)) return false
    if (kind === 'with all' || kind === 'if refused') return true
    const { rules } = this.#context.replica.machine.access
    return (
      rules.check(client, kind, details.names.length === 0 ? [details.prefix ?? ''] : details.names) ===
      undefined
    )
  }

  #namesIn(request: {
    names?: readonly string[]
    name?: string
    earlier?: { name: string }
    /** A numeric key is a session's secret, and must not be recorded. */
    key?: string | number
    token?: number
    keys?: readonly KeyId[]
  }): readonly string[] {
    const { names, key, token, keys } = request
    const name = request.earlier?.name ?? request.name
    if (keys !== undefined) return keys.map((each) => each.name)
    if (names !== undefined) return names
    if (name !== undefined) return [name]
    if (typeof key === 'string') return [key]
    return (token && this.#context.replica.machine.claims.withToken(token)?.names) || []
  }

  #onChange({ name, claim, reason, tookMs, sessionLabel }: NameChange): void {
    const { token, names, session } = claim
    const event = END_EVENTS[reason]
    const applied = this.#context.replica.appliedIndex
    // A claim has a change for each of its names, but only the first is recorded.
    if (event === undefined || token === undefined || name !== names[0] || applied <= this.#replayedIndex)
      return
    const holder = { session, label: sessionLabel, ...(claim.label !== '' && { claimLabel: claim.label }) }
    this.#log.record({ event, names, token, ...holder, reason, heldMs: tookMs, applied }, 'routine')
  }
}

function changesOf(before: WholePolicy, after: WholePolicy): string[] {
  return [
    ...policyChanges(before.policy, after.policy),
    ...resultLimitChanges(before.resultLimits, after.resultLimits),
  ]
}

function decoded(method: AuditedMethod, response: unknown): object {
  if (Buffer.isBuffer(response)) return METHODS[method].responseDeserialize(response)
  return (response as object | undefined) ?? {}
}

/**
 * True if validation would refuse the call for its size. Only lengths are checked, because full validation
 * takes 0.3 ms per claim, and hundreds of calls may end at once.
 */
function isTooLarge({ names, ...fields }: AuditedCall['details'], namesMax: number): boolean {
  const isTooLong = (value: unknown): boolean =>
    typeof value === 'string' && value.length > LIMITS.nameBytesMax
  return names.length > namesMax || names.some(isTooLong) || Object.values(fields).some(isTooLong)
}

function shortened(details: object): object {
  const text = JSON.stringify(details)
  if (text.length <= REFUSED_DETAILS_MAX) return details
  // Copy the slice, which would otherwise keep the whole text in memory until the line is written.
  return { incomplete: structuredClone(text.slice(0, REFUSED_DETAILS_MAX)) }
}

function fieldsOf(message: object, names: readonly string[]): object {
  const fields: Record<string, unknown> = {}
  for (const name of names) {
    const value: unknown = Reflect.get(message, name)
    if (value) fields[name] = value
  }
  return fields
}
