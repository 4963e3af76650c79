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
  /** To be called once, when the call has ended. `response`: of the contract, encoded or not. */
  (result: AuditedResult, response?: unknown): void
  /** The request waits as this claim. Its names replace those of the request, which no limit would count. */
  readonly onQueued: (claim: ClaimId) => void
}
/** To be called for each call of a client, and each operation in its Attach stream, which has the `session` with its bound key. */
export type BeginAudit = (method: AuditedMethod, request: object, session?: SessionCredentials) => EndAudit

/** Besides interventions and refused attempts: nothing else, or everything that changes a lock. */
export type AuditedOperations = 'interventions' | 'all'

/**
 * What is recorded of each call. Interventions always are; they are named by the permission that they need. The others
 * are recorded with `operations: all`, or only if they are refused for want of a permission.
 */
const RECORDED: { readonly [M in AuditedMethod]: PolicyVerb | 'with all' | 'if refused' } = {
  attach: 'if refused',
  openSession: 'if refused',
  keepAlive: 'if refused',
  keepAliveSessions: 'if refused',
  closeSession: 'with all',
  // With `steal` it is an intervention.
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
  // With `confirmed` it is an intervention.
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
/** The client knows of no effect, but there may be one. */
const UNCERTAIN: ReadonlySet<AuditedResult> = new Set([
  'CANCELLED',
  'TIMEOUT',
  'NO_LEADER',
  'STOPPING',
  'INTERNAL',
])

/**
 * Fields that are recorded unless they have their default value. No others: they may be secret, or large. A text among them must only
 * take effect if it is no longer than a name: see `isTooLarge`.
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

/** These calls may have more names than one claim. */
const NAMES_MAX: { readonly [M in AuditedMethod]?: number } = {
  swap: LIMITS.swapKeysMax,
  acquireAny: LIMITS.candidateNamesMax,
}

/** The limit is in characters. Nothing has checked how long the texts of a refused request are. */
const REFUSED_DETAILS_MAX = 1_000

/** How a hold has ended. A holder that closes its session gives up its locks itself. */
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

/** It lacks the request, which may be large, because it is kept for as long as its claim waits. */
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
  /** A call that sets the policy has the one from when it began, and the one in its request. */
  readonly policy: { readonly before: WholePolicy; readonly after: AccessPolicy } | undefined
}

/** Records in the audit log what the clients of this node do. */
export class Audit {
  readonly #context: ServiceContext
  readonly #log: Pick<AuditLog, 'record'>
  readonly #recordsAll: boolean
  readonly #attempts: AttemptLimit
  /** An earlier process has recorded the entries up to here. */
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

  /** Writes the summary of the attempts that have exceeded the rate limit since the last one. */
  stop(): void {
    this.#attempts.stop()
  }

  /** `address`: of the client, with its port. */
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
   * Looks now, because the session may be over when the call ends, and then again, because this node may lag. Without the check of the
   * key, a client could put the session of another into the log. `owner`: see `boundKey`.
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

  /** Otherwise it is refused in any case, although the client may not wait for the reply. */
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

  /** A claim that is released or changed is named by its token. */
  #namesIn(request: {
    names?: readonly string[]
    name?: string
    earlier?: { name: string }
    /** The number that opens a session is secret. */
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
    // A claim has a change for each of its names, and gets one line.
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
 * A call may end before anything else has checked its size. This runs for hundreds of replies in a turn, so it only looks at lengths:
 * a search for unprintable characters takes 0.3 ms for the names of one claim.
 */
function isTooLarge({ names, ...fields }: AuditedCall['details'], namesMax: number): boolean {
  const isTooLong = (value: unknown): boolean =>
    typeof value === 'string' && value.length > LIMITS.nameBytesMax
  return names.length > namesMax || names.some(isTooLong) || Object.values(fields).some(isTooLong)
}

function shortened(details: object): object {
  const text = JSON.stringify(details)
  if (text.length <= REFUSED_DETAILS_MAX) return details
  // This makes a copy, because a slice would keep the whole text in memory until the line is written.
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
