// Written by `npm run generate` from definitions.ts. Do not edit.

import type { Refused } from './refusals.js'
import { isTexts, readList } from '../../protocol/schema/readers.js'
import { checkData, checkEach, checkInteger, checkText, checkTexts } from './fields.js'
import { hashAbsent, hashNumber, hashText, hashTexts } from './hashing.js'

/** A client's identity, taken from its credential. */
export interface Principal {
  /** The user's name, or '' without a credential. */
  readonly name: string
  readonly roles: readonly string[]
}

/** Identifies a session, and proves that the client opened it. */
export interface SessionAndKey {
  readonly session: number
  /** Chosen at random by the client that opened the session. */
  readonly key: number
}

/** Allows or denies something for all names with a prefix. */
export interface PolicyRule {
  readonly effect: 'allow' | 'deny'
  readonly verb: 'acquire' | 'read' | 'watch' | 'release-others' | 'force' | 'admin' | 'backup' | 'members'
  /** An empty prefix covers all names, and actions without a name. */
  readonly prefix: string
}

/** The limits for one user. A field that is 0 leaves only the cluster's limit. */
export interface UserQuota {
  readonly sessions: number
  /** The names across the user's held and waiting claims, plus the cooldowns and results they left. */
  readonly names: number
  /** The number of waiting claims. */
  readonly waiters: number
  /** The number of watches on each node. */
  readonly watches: number
  /** The rate on each node. Renewals and releases are not counted. */
  readonly requestsPerSecond: number
}

export interface PolicyRole {
  readonly name: string
  readonly rules: readonly PolicyRule[]
  readonly quota: UserQuota
}

/** The roles of a client, beyond those that its credential gives it. */
export interface PolicyUser {
  readonly name: string
  readonly roles: readonly string[]
}

/** A static token that authenticates its bearer as this user. */
export interface PolicyToken {
  /** The token's SHA-256, as hex. The token itself is not stored. */
  readonly hash: string
  readonly user: string
}

/** What each client may do. */
export interface Policy {
  /** If false, everybody may do everything. */
  readonly isEnabled: boolean
  readonly roles: readonly PolicyRole[]
  readonly users: readonly PolicyUser[]
  readonly tokens: readonly PolicyToken[]
}

/** How many bytes of the quota of results each user with this role may use. */
export interface ResultLimit {
  readonly role: string
  readonly bytes: number
}

export interface RenewedSession {
  readonly session: number
  readonly key: number
}

/** The work that the leader has found to be due for one schedule. */
export interface ScheduleAdvance {
  readonly name: string
  /** The latest due time of the schedule's cron expressions, or 0 if none is due. */
  readonly dueMs: number
  /** The keys of the expressions that match `dueMs`: see `timeKeyOf`. */
  readonly times: readonly string[]
  /** The first time that was missed between the previous due time and `dueMs`, or 0. */
  readonly firstMissedMs: number
  readonly lastMissedMs: number
  /** True if three of the schedule's periods have passed without a host. */
  readonly isAbandoned: boolean
}

export interface OverdueSession {
  readonly session: number
  readonly heardAt: number
}

/**
 * A request is identified by (session, slot, seq). Each slot has one request in progress at a time, with
 * increasing seqs. A slot stores its last reply until its next request acknowledges that reply. This gives
 * exactly-once execution with memory bounded by the number of slots, as in NFSv4.1 (RFC 8881 §2.10.6). While an
 * acquire waits, a higher seq in its slot is refused with INVALID, and stays refused if it is repeated. A
 * different request that reuses the last seq of a slot is INVALID too.
 */
export interface RequestId extends SessionAndKey {
  readonly slot: number
  readonly seq: number
}

/** A claim with a single holder, such as a lock, a leader or a writer. */
export interface ExclusiveMode {
  readonly kind: 'exclusive'
}

/** A claim that any number of readers can hold together. */
export interface SharedMode {
  readonly kind: 'shared'
}

/** A claim on permits of one semaphore. The permits are numbered from 0 to `capacity` - 1. */
export interface PermitsMode {
  readonly kind: 'permits'
  readonly permits: number
  readonly capacity: number
}

/** Joins one group, which is ordered by token. The claim is granted at once, and blocks no other. */
export interface MemberMode {
  readonly kind: 'member'
}

/** How a claim shares its names with others. */
export type Mode = ExclusiveMode | SharedMode | PermitsMode | MemberMode

/** The rarely used options of an acquire. */
export interface AcquireOptions {
  /** The task that makes the claim, or ''. A task that would wait for itself is refused with DEADLOCK. */
  readonly owner: string
  /** If the owner already holds these names, in this mode or exclusively, it reenters that claim. */
  readonly reentrant: boolean
  /** Claims with a greater priority are granted first. */
  readonly priority: number
  /** Takes the names from their holders, who are notified. Exclusive claims only. */
  readonly steal: boolean
  /** The token of this session's shared claim on the same names that is to be upgraded, or 0. */
  readonly upgradeToken: number
  /** If this holder is lost, its names cool down for this long, so that its work can finish. */
  readonly lockDelayMs: number
  /** If the claim is released early, its names cool down until this long after the grant. */
  readonly minHoldMs: number
  /** Identifies work that is done once. It is undefined for other claims. */
  readonly fingerprint: string | undefined
  /** The claim's trace span, which is shown to waiters. */
  readonly traceParent: string
}

/** One attempt at work that is done once. */
export interface WorkRun {
  /** A random id that the client draws. Reads never reveal it. */
  readonly run: number
  /** How long the outcome is kept. */
  readonly ttlMs: number
  /** Shown to operators if the outcome is unknown. */
  readonly description: string
  /** If true, a claim that ends without an outcome leaves the key free, not unknown. */
  readonly repeatable: boolean
}

/** A host's offer to run a job. Without `cron` and `everyMs`, it asks to run the job right now. */
export interface Offer {
  /** A random id that the client draws. Reads never reveal it. */
  readonly run: number
  /** The machine never evaluates the expression, because nodes' time zone data may differ. */
  readonly cron: string
  readonly timeZone: string
  readonly everyMs: number
  readonly atLeastMs: number
  /** If true, a run that cannot begin on time waits instead of being skipped. */
  readonly queues: boolean
  /** If true, an interrupted run becomes pending again. */
  readonly repeatable: boolean
}

/** The result of work that is done once, and for how long it is stored. */
export interface WorkResult {
  readonly result: string
  readonly resultTtlMs: number
}

/** What a swap expects of one key, and does to it. */
export interface KeyStep {
  readonly name: string
  /** A queue key, or '' for the raw key, which is the whole name. */
  readonly key: string
  /**
   * The expected mod revision. 0 means that the key is absent, which for a raw key requires a free name. 1 means
   * that a raw key's name is in use in another way.
   */
  readonly seen: number
  /** `succeed` is a put that issues a new token, as does any put that changes a key's lease or user. */
  readonly action: 'compare' | 'remove' | 'put' | 'succeed'
  /** The new value, or undefined to keep the current one. */
  readonly value: string | undefined
  /** True if the value is encoded as base64. */
  readonly isBinary: boolean
  /** The id of the lease that the key ends with, or '' for none. */
  readonly lease: string
  /** The TTL, or 0 for no expiry. If neither this nor `lease` is set, the key keeps its lifetime. */
  readonly ttlMs: number | undefined
}

/** A command that is unreadable, or above the cluster's feature level. Every node refuses it. */
export interface Unknown {
  readonly op: 'unknown'
}

/** Opens a session. If a live session has this key, it is renewed, and keeps its id, TTL and label. */
export interface OpenSession {
  readonly op: 'openSession'
  readonly key: number
  readonly ttlMs: number
  readonly label: string
  readonly principal: Principal
}

/** Restarts a session's TTL at the entry's time. A renewal exactly at the deadline is too late. */
export interface KeepAlive extends SessionAndKey {
  readonly op: 'keepAlive'
}

/** Ends a session and all its claims. A repeated command gets SESSION_EXPIRED. */
export interface CloseSession extends SessionAndKey {
  readonly op: 'closeSession'
}

/** Records a member's addresses. */
export interface SetMemberAddresses {
  readonly op: 'setMemberAddresses'
  readonly node: number
  /** The host:port for other nodes. */
  readonly peer: string
  /** The host:port for clients. */
  readonly client: string
}

/** Records that a node has left the cluster. */
export interface ForgetMember {
  readonly op: 'forgetMember'
  readonly node: number
}

/** Raises the feature level to one that all members support. The level never decreases. */
export interface RaiseFeatureLevel {
  readonly op: 'raiseFeatureLevel'
  readonly level: number
}

/** Records a node's disk, once. A node that returns with another disk is not the same member. */
export interface RegisterDisk {
  readonly op: 'registerDisk'
  readonly node: number
  /** A random id, drawn when the data directory was created. */
  readonly disk: number
}

/** The first command of a cluster: see `founding.ts`. */
export interface FoundCluster {
  readonly op: 'foundCluster'
  /** A random number. */
  readonly foundingId: number
  /** The leader's wall-clock time. */
  readonly wallMs: number
  /** From level 6, takes the first token from `wallMs`, as after a restore. */
  readonly tokensFromClock: boolean
}

/** Replaces the access policy. A repeated command is accepted, and has no effect. */
export interface SetAccessPolicy {
  readonly op: 'setAccessPolicy'
  /** The revision of the policy to replace, so that a concurrent change is not lost. */
  readonly ifRevision: number
  readonly policy: Policy
  readonly resultLimits: readonly ResultLimit[] | undefined
  readonly by: Principal
}

/** Expires a session for an administrator. The reply's count is 1, or 0 if it had already ended. */
export interface EndSession {
  readonly op: 'endSession'
  readonly id: number
  readonly by: Principal
}

/** Sets the quota of stored results. Existing results and reservations stay, even above the quota. */
export interface SetResultQuota {
  readonly op: 'setResultQuota'
  readonly quotaBytes: number
  readonly by: Principal
}

/** Renews each session as `keepAlive` does. A refused renewal does not affect the other sessions. */
export interface KeepAliveSessions {
  readonly op: 'keepAliveSessions'
  readonly sessions: readonly RenewedSession[]
}

/** Opens a session that holds nothing, and numbers one principal's swaps. It is idempotent by key. */
export interface OpenAdapter {
  readonly op: 'openAdapter'
  readonly key: number
  readonly label: string
  readonly principal: Principal
}

/** Opens a session that holds nothing, and makes interventions in slot 0. It is idempotent by key. */
export interface OpenOperator {
  readonly op: 'openOperator'
  readonly key: number
  readonly label: string
  readonly principal: Principal
}

/** Adds or removes a revocation. A repeated command is accepted, and has no effect. */
export interface RevokeCertificates {
  readonly op: 'revokeCertificates'
  /** The revision of the revocations, so that a late copy does not undo a later change. */
  readonly ifRevision: number
  readonly selector: string
  readonly note: string
  readonly undo: boolean
  /** The selectors of the caller's own certificate, which it may not revoke. */
  readonly shown: readonly string[]
  readonly by: Principal
}

/** Sets the wall clock to the leader's time, and carries out what is due in these schedules. */
export interface AdvanceSchedules {
  readonly op: 'advanceSchedules'
  readonly wallMs: number
  readonly schedules: readonly ScheduleAdvance[]
  /** The true time may be this much later than `wallMs`. */
  readonly doubtMs: number
}

/** Makes each of these steady sessions expire one TTL after the leader last heard from it. */
export interface SetDeadlines {
  readonly op: 'setDeadlines'
  readonly sessions: readonly OverdueSession[]
}

/** Deletes the results of the listed keys whose work is done. The reply counts the deleted keys. */
export interface ForgetResults {
  readonly op: 'forgetResults'
  readonly keys: readonly string[]
  /** Records with a greater id stay, so that a late copy does not delete the next result. */
  readonly upTo: number
  readonly by: Principal
}

/** Claims names. */
export interface Acquire extends RequestId {
  readonly op: 'acquire'
  /** The names, which are granted all at once or not at all. */
  readonly names: readonly string[]
  /** How long to wait in the queue. 0: not at all; undefined: as long as the session lives. */
  readonly waitMs: number | undefined
  /** Describes the claim to operators. */
  readonly label: string
  /** Data for other clients, such as a leader's value or a group member's address. */
  readonly data: string
  readonly mode: Mode
  /** Work that is done once. It needs a fingerprint, which may be empty. */
  readonly work: WorkRun | undefined
  readonly offer: Offer | undefined
  readonly options: AcquireOptions
}

/** Releases a claim that was granted. */
export interface Release extends RequestId {
  readonly op: 'release'
  readonly token: number
  /** The id of the waiting claim that is granted next, before all others; 0: the first in the queue. */
  readonly successor: number
  /** Nobody is granted the names for this long from now. */
  readonly cooldownMs: number
  /** The result to store, if any. */
  readonly result: WorkResult | undefined
  /** If memory is low, this stores a long result as `(done)`. */
  readonly dropsResult: boolean
}

/**
 * Cancels the acquire with this slot and seq. A waiting acquire leaves the queue, a granted one is released, and
 * one that arrives later is refused with CANCELLED. Has no effect if the slot has moved on to a higher seq, if
 * the acquire was refused, or if the request was not an acquire.
 */
export interface Cancel extends RequestId {
  readonly op: 'cancel'
}

/** Replaces the data of a claim that is held. */
export interface Update extends RequestId {
  readonly op: 'update'
  readonly token: number
  readonly data: string
}

/** Turns an exclusive claim into a shared one, with the same token. */
export interface Downgrade extends RequestId {
  readonly op: 'downgrade'
  readonly token: number
}

/** Ends held claims. Their holders are notified, and the names go to the next waiters. */
export interface ForceRelease extends RequestId {
  readonly op: 'forceRelease'
  readonly name: string
  /** Tells people who does this, and why. */
  readonly note: string
  /** The token of one holder or member, or 0 for all holders. */
  readonly token: number
}

/** Asks holders to release. They are free to ignore the request. */
export interface RequestRelease extends RequestId {
  readonly op: 'requestRelease'
  readonly name: string
  /** Tells people who does this, and why. */
  readonly note: string
  /** The token of one holder or member, or 0 for all holders. */
  readonly token: number
}

/** Grants the name to nobody until it is resumed. Holders keep it, and are asked to release. */
export interface Suspend extends RequestId {
  readonly op: 'suspend'
  readonly name: string
  /** Tells people who does this, and why. */
  readonly note: string
  /** The duration, or undefined for no limit. */
  readonly forMs: number | undefined
}

/** Ends a suspension. */
export interface Resume extends RequestId {
  readonly op: 'resume'
  readonly name: string
  /** Tells people who does this, and why. */
  readonly note: string
}

/** A compare-and-swap in an adapter session. It performs all writes if all keys match, or else none. */
export interface Swap extends RequestId {
  readonly op: 'swap'
  readonly steps: readonly KeyStep[]
  /** The session label for new keys without a lease. It is also the note of any intervention. */
  readonly label: string
  /** After this cluster time, the command is refused with TIMEOUT, because its client may have moved on. */
  readonly notAfter: number | undefined
}

/**
 * Opens a lease, which is a session for keys that has a public id. The command is a numbered request of an
 * adapter session, so that a late copy cannot revive an ended lease.
 */
export interface GrantLease extends RequestId {
  readonly op: 'grantLease'
  readonly lease: string
  readonly ttlMs: number
  readonly label: string
  /** After this cluster time, the command is refused with TIMEOUT, because its client may have moved on. */
  readonly notAfter: number | undefined
}

/** Makes an exclusive claim on each of the first names that are free. See `acquire` for the options. */
export interface AcquireAny extends RequestId {
  readonly op: 'acquireAny'
  readonly names: readonly string[]
  /** The most names to grant. */
  readonly count: number
  readonly label: string
  readonly owner: string
  readonly lockDelayMs: number
  readonly minHoldMs: number
  readonly traceParent: string
}

/** Sets the capacity of a semaphore, overriding the capacity in its claims. */
export interface Resize extends RequestId {
  readonly op: 'resize'
  readonly name: string
  /** The new capacity, or undefined with `unset`. */
  readonly capacity: number | undefined
  /** Removes the override, so that the claims determine the capacity again. */
  readonly unset: boolean
}

/** Records the outcome of a run, from any session. The reply's count is 1 if it is recorded, else 0. */
export interface Finish extends RequestId {
  readonly op: 'finish'
  readonly name: string
  readonly run: number
  /** The result, or undefined if `notDone` is set. */
  readonly result: string | undefined
  /** True if the work had no effect. */
  readonly notDone: boolean
  /** How long the outcome is kept, or 0 for the acquire's TTL. */
  readonly ttlMs: number
  /** The command is refused with BUSY while this session is open. */
  readonly afterSession: number
  /** Stores the result even if the key has become free. */
  readonly repeatable: boolean
  readonly fingerprint: string
  /** `failed` and `exitCode` apply only to a scheduled run. */
  readonly failed: boolean
  readonly exitCode: number | undefined
  /** If memory is low, this stores a long result as `(done)`. */
  readonly dropsResult: boolean
}

/** Lets an operator record the outcome of work whose outcome is unknown. */
export interface Settle extends RequestId {
  readonly op: 'settle'
  readonly name: string
  /** Tells people who does this, and why. */
  readonly note: string
  /** The result, or undefined if `notDone` is set. */
  readonly result: string | undefined
  /** True if the work had no effect. */
  readonly notDone: boolean
  /** The token that the key's record must have, or 0 for any. */
  readonly token: number
  /** The TTL to use if the key has no record. With 0, such a key is refused. */
  readonly ttlMs: number
}

/** Triggers a run of a schedule now. */
export interface RunSchedule extends RequestId {
  readonly op: 'runSchedule'
  readonly name: string
  /** The past due time to run for, or 0 to let the machine choose. */
  readonly dueMs: number
}

/** Deletes the record of a schedule. The reply counts the hosts that still offer to run it. */
export interface ForgetSchedule extends RequestId {
  readonly op: 'forgetSchedule'
  readonly name: string
}

/** Like `unknown`, but its slot stores the reply. */
export interface UnknownRequest extends RequestId {
  readonly op: 'unknownRequest'
}

/** What the log tells the machine to do. */
export type Command =
  | Unknown
  | OpenSession
  | KeepAlive
  | CloseSession
  | SetMemberAddresses
  | ForgetMember
  | RaiseFeatureLevel
  | RegisterDisk
  | FoundCluster
  | SetAccessPolicy
  | EndSession
  | SetResultQuota
  | KeepAliveSessions
  | OpenAdapter
  | OpenOperator
  | RevokeCertificates
  | AdvanceSchedules
  | SetDeadlines
  | ForgetResults
  | Acquire
  | Release
  | Cancel
  | Update
  | Downgrade
  | ForceRelease
  | RequestRelease
  | Suspend
  | Resume
  | Swap
  | GrantLease
  | AcquireAny
  | Resize
  | Finish
  | Settle
  | RunSchedule
  | ForgetSchedule
  | UnknownRequest

export const DEFAULT_PRINCIPAL: Principal = Object.freeze({ name: '', roles: [] })

export function isDefaultPrincipal(value: Principal): boolean {
  return value.name === '' && value.roles.length === 0
}

export const DEFAULT_USER_QUOTA: UserQuota = Object.freeze({
  sessions: 0,
  names: 0,
  waiters: 0,
  watches: 0,
  requestsPerSecond: 0,
})

export function isDefaultUserQuota(value: UserQuota): boolean {
  return (
    value.sessions === 0 &&
    value.names === 0 &&
    value.waiters === 0 &&
    value.watches === 0 &&
    value.requestsPerSecond === 0
  )
}

export const DEFAULT_MODE: Mode = Object.freeze({ kind: 'exclusive' })

export const DEFAULT_ACQUIRE_OPTIONS: AcquireOptions = Object.freeze({
  owner: '',
  reentrant: false,
  priority: 0,
  steal: false,
  upgradeToken: 0,
  lockDelayMs: 0,
  minHoldMs: 0,
  fingerprint: undefined,
  traceParent: '',
})

export function isDefaultAcquireOptions(value: AcquireOptions): boolean {
  return (
    value.owner === '' &&
    !value.reentrant &&
    value.priority === 0 &&
    !value.steal &&
    value.upgradeToken === 0 &&
    value.lockDelayMs === 0 &&
    value.minHoldMs === 0 &&
    value.fingerprint === undefined &&
    value.traceParent === ''
  )
}

export function writePolicyRule(value: PolicyRule): unknown[] {
  return [value.effect, value.verb, value.prefix]
}

export function writePolicyRole(value: PolicyRole): unknown[] {
  if (
    value.quota === DEFAULT_USER_QUOTA ||
    (value.quota.sessions === 0 &&
      value.quota.names === 0 &&
      value.quota.waiters === 0 &&
      value.quota.watches === 0 &&
      value.quota.requestsPerSecond === 0)
  )
    return [value.name, value.rules.map(writePolicyRule)]
  return [
    value.name,
    value.rules.map(writePolicyRule),
    value.quota.sessions,
    value.quota.names,
    value.quota.waiters,
    value.quota.watches,
    value.quota.requestsPerSecond,
  ]
}

export function writePolicyUser(value: PolicyUser): unknown[] {
  return [value.name, value.roles]
}

export function writePolicyToken(value: PolicyToken): unknown[] {
  return [value.hash, value.user]
}

export function writePolicy(value: Policy): unknown[] {
  return [
    value.isEnabled,
    value.roles.map(writePolicyRole),
    value.users.map(writePolicyUser),
    value.tokens.map(writePolicyToken),
  ]
}

export function writeResultLimit(value: ResultLimit): unknown[] {
  return [value.role, value.bytes]
}

export function writeRenewedSession(value: RenewedSession): unknown[] {
  return [value.session, value.key]
}

export function writeScheduleAdvance(value: ScheduleAdvance): unknown[] {
  if (
    value.dueMs === 0 &&
    value.times.length === 0 &&
    value.firstMissedMs === 0 &&
    value.lastMissedMs === 0 &&
    !value.isAbandoned
  )
    return [value.name]
  return [value.name, value.dueMs, value.times, value.firstMissedMs, value.lastMissedMs, value.isAbandoned]
}

export function writeOverdueSession(value: OverdueSession): unknown[] {
  return [value.session, value.heardAt]
}

export function writeMode(value: Mode): unknown[] {
  switch (value.kind) {
    case 'exclusive':
      return [1]
    case 'shared':
      return [2]
    case 'permits':
      return [3, value.permits, value.capacity]
    case 'member':
      return [4]
  }
}

export function writeWorkRun(value: WorkRun): unknown[] {
  return [value.run, value.ttlMs, value.description, value.repeatable]
}

export function writeOffer(value: Offer): unknown[] {
  return [
    value.run,
    value.cron,
    value.timeZone,
    value.everyMs,
    value.atLeastMs,
    value.queues,
    value.repeatable,
  ]
}

export function writeWorkResult(value: WorkResult): unknown[] {
  return [value.result, value.resultTtlMs]
}

export function writeKeyStep(value: KeyStep): unknown[] {
  if (value.value === undefined && !value.isBinary && value.lease === '' && value.ttlMs === undefined)
    return [value.name, value.key, value.seen, value.action]
  return [
    value.name,
    value.key,
    value.seen,
    value.action,
    value.value ?? null,
    value.isBinary,
    value.lease,
    value.ttlMs ?? null,
  ]
}

export function writeCommand(value: Command): unknown[] {
  switch (value.op) {
    case 'unknown':
      return [0]
    case 'openSession':
      return writeOpenSession(value)
    case 'keepAlive':
      return [2, value.session, value.key]
    case 'closeSession':
      return [3, value.session, value.key]
    case 'setMemberAddresses':
      return [4, value.node, value.peer, value.client]
    case 'forgetMember':
      return [5, value.node]
    case 'raiseFeatureLevel':
      return [6, value.level]
    case 'registerDisk':
      return [7, value.node, value.disk]
    case 'foundCluster':
      return writeFoundCluster(value)
    case 'setAccessPolicy':
      return writeSetAccessPolicy(value)
    case 'endSession':
      return writeEndSession(value)
    case 'setResultQuota':
      return writeSetResultQuota(value)
    case 'keepAliveSessions':
      return [12, value.sessions.map(writeRenewedSession)]
    case 'openAdapter':
      return writeOpenAdapter(value)
    case 'openOperator':
      return writeOpenOperator(value)
    case 'revokeCertificates':
      return writeRevokeCertificates(value)
    case 'advanceSchedules':
      return writeAdvanceSchedules(value)
    case 'setDeadlines':
      return [17, value.sessions.map(writeOverdueSession)]
    case 'forgetResults':
      return writeForgetResults(value)
    case 'acquire':
      return writeAcquire(value)
    case 'release':
      return writeRelease(value)
    case 'cancel':
      return [66, value.session, value.key, value.slot, value.seq]
    case 'update':
      return [67, value.session, value.key, value.slot, value.seq, value.token, value.data]
    case 'downgrade':
      return [68, value.session, value.key, value.slot, value.seq, value.token]
    case 'forceRelease':
      return [69, value.session, value.key, value.slot, value.seq, value.name, value.note, value.token]
    case 'requestRelease':
      return [70, value.session, value.key, value.slot, value.seq, value.name, value.note, value.token]
    case 'suspend':
      return [
        71,
        value.session,
        value.key,
        value.slot,
        value.seq,
        value.name,
        value.note,
        value.forMs ?? null,
      ]
    case 'resume':
      return [72, value.session, value.key, value.slot, value.seq, value.name, value.note]
    case 'swap':
      return writeSwap(value)
    case 'grantLease':
      return writeGrantLease(value)
    case 'acquireAny':
      return writeAcquireAny(value)
    case 'resize':
      return [
        76,
        value.session,
        value.key,
        value.slot,
        value.seq,
        value.name,
        value.capacity ?? null,
        value.unset,
      ]
    case 'finish':
      return writeFinish(value)
    case 'settle':
      return [
        78,
        value.session,
        value.key,
        value.slot,
        value.seq,
        value.name,
        value.note,
        value.result ?? null,
        value.notDone,
        value.token,
        value.ttlMs,
      ]
    case 'runSchedule':
      return writeRunSchedule(value)
    case 'forgetSchedule':
      return [80, value.session, value.key, value.slot, value.seq, value.name]
    case 'unknownRequest':
      return [127, value.session, value.key, value.slot, value.seq]
  }
}

function writeOpenSession(value: OpenSession): unknown[] {
  if (
    value.principal === DEFAULT_PRINCIPAL ||
    (value.principal.name === '' && value.principal.roles.length === 0)
  )
    return [1, value.key, value.ttlMs, value.label]
  return [1, value.key, value.ttlMs, value.label, value.principal.name, value.principal.roles]
}

function writeFoundCluster(value: FoundCluster): unknown[] {
  if (!value.tokensFromClock) return [8, value.foundingId, value.wallMs]
  return [8, value.foundingId, value.wallMs, value.tokensFromClock]
}

function writeSetAccessPolicy(value: SetAccessPolicy): unknown[] {
  if (
    (value.by === DEFAULT_PRINCIPAL || (value.by.name === '' && value.by.roles.length === 0)) &&
    value.resultLimits === undefined
  )
    return [9, value.ifRevision, writePolicy(value.policy)]
  if (value.resultLimits === undefined)
    return [9, value.ifRevision, writePolicy(value.policy), value.by.name, value.by.roles]
  return [
    9,
    value.ifRevision,
    writePolicy(value.policy),
    value.by.name,
    value.by.roles,
    value.resultLimits === undefined ? null : value.resultLimits.map(writeResultLimit),
  ]
}

function writeEndSession(value: EndSession): unknown[] {
  if (value.by === DEFAULT_PRINCIPAL || (value.by.name === '' && value.by.roles.length === 0))
    return [10, value.id]
  return [10, value.id, value.by.name, value.by.roles]
}

function writeSetResultQuota(value: SetResultQuota): unknown[] {
  if (value.by === DEFAULT_PRINCIPAL || (value.by.name === '' && value.by.roles.length === 0))
    return [11, value.quotaBytes]
  return [11, value.quotaBytes, value.by.name, value.by.roles]
}

function writeOpenAdapter(value: OpenAdapter): unknown[] {
  if (
    value.principal === DEFAULT_PRINCIPAL ||
    (value.principal.name === '' && value.principal.roles.length === 0)
  )
    return [13, value.key, value.label]
  return [13, value.key, value.label, value.principal.name, value.principal.roles]
}

function writeOpenOperator(value: OpenOperator): unknown[] {
  if (
    value.principal === DEFAULT_PRINCIPAL ||
    (value.principal.name === '' && value.principal.roles.length === 0)
  )
    return [14, value.key, value.label]
  return [14, value.key, value.label, value.principal.name, value.principal.roles]
}

function writeRevokeCertificates(value: RevokeCertificates): unknown[] {
  if (value.by === DEFAULT_PRINCIPAL || (value.by.name === '' && value.by.roles.length === 0))
    return [15, value.ifRevision, value.selector, value.note, value.undo, value.shown]
  return [
    15,
    value.ifRevision,
    value.selector,
    value.note,
    value.undo,
    value.shown,
    value.by.name,
    value.by.roles,
  ]
}

function writeAdvanceSchedules(value: AdvanceSchedules): unknown[] {
  if (value.doubtMs === 0) return [16, value.wallMs, value.schedules.map(writeScheduleAdvance)]
  return [16, value.wallMs, value.schedules.map(writeScheduleAdvance), value.doubtMs]
}

function writeForgetResults(value: ForgetResults): unknown[] {
  if (value.by === DEFAULT_PRINCIPAL || (value.by.name === '' && value.by.roles.length === 0))
    return [20, value.keys, value.upTo]
  return [20, value.keys, value.upTo, value.by.name, value.by.roles]
}

function writeAcquire(value: Acquire): unknown[] {
  if (
    value.data === '' &&
    value.mode.kind === 'exclusive' &&
    value.work === undefined &&
    value.offer === undefined &&
    (value.options === DEFAULT_ACQUIRE_OPTIONS ||
      (value.options.owner === '' &&
        !value.options.reentrant &&
        value.options.priority === 0 &&
        !value.options.steal &&
        value.options.upgradeToken === 0 &&
        value.options.lockDelayMs === 0 &&
        value.options.minHoldMs === 0 &&
        value.options.fingerprint === undefined &&
        value.options.traceParent === ''))
  )
    return [
      64,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.names,
      value.waitMs ?? null,
      value.label,
    ]
  if (value.work === undefined && value.offer === undefined)
    return [
      64,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.names,
      value.waitMs ?? null,
      value.label,
      value.data,
      writeMode(value.mode),
      value.options.owner,
      value.options.reentrant,
      value.options.priority,
      value.options.steal,
      value.options.upgradeToken,
      value.options.lockDelayMs,
      value.options.minHoldMs,
      value.options.fingerprint ?? null,
      value.options.traceParent,
    ]
  if (value.offer === undefined)
    return [
      64,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.names,
      value.waitMs ?? null,
      value.label,
      value.data,
      writeMode(value.mode),
      value.options.owner,
      value.options.reentrant,
      value.options.priority,
      value.options.steal,
      value.options.upgradeToken,
      value.options.lockDelayMs,
      value.options.minHoldMs,
      value.options.fingerprint ?? null,
      value.options.traceParent,
      value.work === undefined ? null : writeWorkRun(value.work),
    ]
  return [
    64,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.names,
    value.waitMs ?? null,
    value.label,
    value.data,
    writeMode(value.mode),
    value.options.owner,
    value.options.reentrant,
    value.options.priority,
    value.options.steal,
    value.options.upgradeToken,
    value.options.lockDelayMs,
    value.options.minHoldMs,
    value.options.fingerprint ?? null,
    value.options.traceParent,
    value.work === undefined ? null : writeWorkRun(value.work),
    value.offer === undefined ? null : writeOffer(value.offer),
  ]
}

function writeRelease(value: Release): unknown[] {
  if (value.successor === 0 && value.cooldownMs === 0 && value.result === undefined && !value.dropsResult)
    return [65, value.session, value.key, value.slot, value.seq, value.token]
  if (!value.dropsResult)
    return [
      65,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.token,
      value.successor,
      value.cooldownMs,
      value.result === undefined ? null : writeWorkResult(value.result),
    ]
  return [
    65,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.token,
    value.successor,
    value.cooldownMs,
    value.result === undefined ? null : writeWorkResult(value.result),
    value.dropsResult,
  ]
}

function writeSwap(value: Swap): unknown[] {
  if (value.notAfter === undefined)
    return [73, value.session, value.key, value.slot, value.seq, value.steps.map(writeKeyStep), value.label]
  return [
    73,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.steps.map(writeKeyStep),
    value.label,
    value.notAfter ?? null,
  ]
}

function writeGrantLease(value: GrantLease): unknown[] {
  if (value.notAfter === undefined)
    return [74, value.session, value.key, value.slot, value.seq, value.lease, value.ttlMs, value.label]
  return [
    74,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.lease,
    value.ttlMs,
    value.label,
    value.notAfter ?? null,
  ]
}

function writeAcquireAny(value: AcquireAny): unknown[] {
  if (value.owner === '' && value.lockDelayMs === 0 && value.minHoldMs === 0 && value.traceParent === '')
    return [75, value.session, value.key, value.slot, value.seq, value.names, value.count, value.label]
  return [
    75,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.names,
    value.count,
    value.label,
    value.owner,
    value.lockDelayMs,
    value.minHoldMs,
    value.traceParent,
  ]
}

function writeFinish(value: Finish): unknown[] {
  if (
    value.afterSession === 0 &&
    !value.repeatable &&
    value.fingerprint === '' &&
    !value.failed &&
    value.exitCode === undefined &&
    !value.dropsResult
  )
    return [
      77,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.name,
      value.run,
      value.result ?? null,
      value.notDone,
      value.ttlMs,
    ]
  if (!value.failed && value.exitCode === undefined && !value.dropsResult)
    return [
      77,
      value.session,
      value.key,
      value.slot,
      value.seq,
      value.name,
      value.run,
      value.result ?? null,
      value.notDone,
      value.ttlMs,
      value.afterSession,
      value.repeatable,
      value.fingerprint,
    ]
  return [
    77,
    value.session,
    value.key,
    value.slot,
    value.seq,
    value.name,
    value.run,
    value.result ?? null,
    value.notDone,
    value.ttlMs,
    value.afterSession,
    value.repeatable,
    value.fingerprint,
    value.failed,
    value.exitCode ?? null,
    value.dropsResult,
  ]
}

function writeRunSchedule(value: RunSchedule): unknown[] {
  if (value.dueMs === 0) return [79, value.session, value.key, value.slot, value.seq, value.name]
  return [79, value.session, value.key, value.slot, value.seq, value.name, value.dueMs]
}

export function readPolicyRule(tuple: unknown): PolicyRule | undefined {
  if (!Array.isArray(tuple)) return undefined
  const effect = tuple[0]
  const verb = tuple[1]
  const prefix = tuple[2]
  if (
    tuple.length !== 3 ||
    (effect !== 'allow' && effect !== 'deny') ||
    (verb !== 'acquire' &&
      verb !== 'read' &&
      verb !== 'watch' &&
      verb !== 'release-others' &&
      verb !== 'force' &&
      verb !== 'admin' &&
      verb !== 'backup' &&
      verb !== 'members') ||
    typeof prefix !== 'string'
  )
    return undefined
  return { effect, verb, prefix }
}

export function readPolicyRole(tuple: unknown): PolicyRole | undefined {
  if (!Array.isArray(tuple)) return undefined
  const name = tuple[0]
  const rules = readList(tuple[1], readPolicyRule)
  if (typeof name !== 'string' || rules === undefined) return undefined
  if (tuple.length === 2) return { name, rules, quota: DEFAULT_USER_QUOTA }
  const sessions = tuple[2]
  const names = tuple[3]
  const waiters = tuple[4]
  const watches = tuple[5]
  const requestsPerSecond = tuple[6]
  if (
    tuple.length !== 7 ||
    typeof sessions !== 'number' ||
    typeof names !== 'number' ||
    typeof waiters !== 'number' ||
    typeof watches !== 'number' ||
    typeof requestsPerSecond !== 'number'
  )
    return undefined
  return {
    name,
    rules,
    quota:
      sessions === 0 && names === 0 && waiters === 0 && watches === 0 && requestsPerSecond === 0
        ? DEFAULT_USER_QUOTA
        : { sessions, names, waiters, watches, requestsPerSecond },
  }
}

export function readPolicyUser(tuple: unknown): PolicyUser | undefined {
  if (!Array.isArray(tuple)) return undefined
  const name = tuple[0]
  const roles = tuple[1]
  if (tuple.length !== 2 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return { name, roles }
}

export function readPolicyToken(tuple: unknown): PolicyToken | undefined {
  if (!Array.isArray(tuple)) return undefined
  const hash = tuple[0]
  const user = tuple[1]
  if (tuple.length !== 2 || typeof hash !== 'string' || typeof user !== 'string') return undefined
  return { hash, user }
}

export function readPolicy(tuple: unknown): Policy | undefined {
  if (!Array.isArray(tuple)) return undefined
  const isEnabled = tuple[0]
  const roles = readList(tuple[1], readPolicyRole)
  const users = readList(tuple[2], readPolicyUser)
  const tokens = readList(tuple[3], readPolicyToken)
  if (
    tuple.length !== 4 ||
    typeof isEnabled !== 'boolean' ||
    roles === undefined ||
    users === undefined ||
    tokens === undefined
  )
    return undefined
  return { isEnabled, roles, users, tokens }
}

export function readResultLimit(tuple: unknown): ResultLimit | undefined {
  if (!Array.isArray(tuple)) return undefined
  const role = tuple[0]
  const bytes = tuple[1]
  if (tuple.length !== 2 || typeof role !== 'string' || typeof bytes !== 'number') return undefined
  return { role, bytes }
}

export function readRenewedSession(tuple: unknown): RenewedSession | undefined {
  if (!Array.isArray(tuple)) return undefined
  const session = tuple[0]
  const key = tuple[1]
  if (tuple.length !== 2 || typeof session !== 'number' || typeof key !== 'number') return undefined
  return { session, key }
}

export function readScheduleAdvance(tuple: unknown): ScheduleAdvance | undefined {
  if (!Array.isArray(tuple)) return undefined
  const name = tuple[0]
  if (typeof name !== 'string') return undefined
  if (tuple.length === 1)
    return { name, dueMs: 0, times: [], firstMissedMs: 0, lastMissedMs: 0, isAbandoned: false }
  const dueMs = tuple[1]
  const times = tuple[2]
  const firstMissedMs = tuple[3]
  const lastMissedMs = tuple[4]
  const isAbandoned = tuple[5]
  if (
    tuple.length !== 6 ||
    typeof dueMs !== 'number' ||
    !isTexts(times) ||
    typeof firstMissedMs !== 'number' ||
    typeof lastMissedMs !== 'number' ||
    typeof isAbandoned !== 'boolean'
  )
    return undefined
  return { name, dueMs, times, firstMissedMs, lastMissedMs, isAbandoned }
}

export function readOverdueSession(tuple: unknown): OverdueSession | undefined {
  if (!Array.isArray(tuple)) return undefined
  const session = tuple[0]
  const heardAt = tuple[1]
  if (tuple.length !== 2 || typeof session !== 'number' || typeof heardAt !== 'number') return undefined
  return { session, heardAt }
}

export function readMode(tuple: unknown): Mode | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readExclusiveMode(tuple)
    case 2:
      return readSharedMode(tuple)
    case 3:
      return readPermitsMode(tuple)
    case 4:
      return readMemberMode(tuple)
    default:
      return undefined
  }
}

function readExclusiveMode(tuple: readonly unknown[]): ExclusiveMode | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'exclusive' }
}

function readSharedMode(tuple: readonly unknown[]): SharedMode | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'shared' }
}

function readPermitsMode(tuple: readonly unknown[]): PermitsMode | undefined {
  const permits = tuple[1]
  const capacity = tuple[2]
  if (tuple.length !== 3 || typeof permits !== 'number' || typeof capacity !== 'number') return undefined
  return { kind: 'permits', permits, capacity }
}

function readMemberMode(tuple: readonly unknown[]): MemberMode | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'member' }
}

export function readWorkRun(tuple: unknown): WorkRun | undefined {
  if (!Array.isArray(tuple)) return undefined
  const run = tuple[0]
  const ttlMs = tuple[1]
  const description = tuple[2]
  const repeatable = tuple[3]
  if (
    tuple.length !== 4 ||
    typeof run !== 'number' ||
    typeof ttlMs !== 'number' ||
    typeof description !== 'string' ||
    typeof repeatable !== 'boolean'
  )
    return undefined
  return { run, ttlMs, description, repeatable }
}

export function readOffer(tuple: unknown): Offer | undefined {
  if (!Array.isArray(tuple)) return undefined
  const run = tuple[0]
  const cron = tuple[1]
  const timeZone = tuple[2]
  const everyMs = tuple[3]
  const atLeastMs = tuple[4]
  const queues = tuple[5]
  const repeatable = tuple[6]
  if (
    tuple.length !== 7 ||
    typeof run !== 'number' ||
    typeof cron !== 'string' ||
    typeof timeZone !== 'string' ||
    typeof everyMs !== 'number' ||
    typeof atLeastMs !== 'number' ||
    typeof queues !== 'boolean' ||
    typeof repeatable !== 'boolean'
  )
    return undefined
  return { run, cron, timeZone, everyMs, atLeastMs, queues, repeatable }
}

export function readWorkResult(tuple: unknown): WorkResult | undefined {
  if (!Array.isArray(tuple)) return undefined
  const result = tuple[0]
  const resultTtlMs = tuple[1]
  if (tuple.length !== 2 || typeof result !== 'string' || typeof resultTtlMs !== 'number') return undefined
  return { result, resultTtlMs }
}

export function readKeyStep(tuple: unknown): KeyStep | undefined {
  if (!Array.isArray(tuple)) return undefined
  const name = tuple[0]
  const key = tuple[1]
  const seen = tuple[2]
  const action = tuple[3]
  if (
    typeof name !== 'string' ||
    typeof key !== 'string' ||
    typeof seen !== 'number' ||
    (action !== 'compare' && action !== 'remove' && action !== 'put' && action !== 'succeed')
  )
    return undefined
  if (tuple.length === 4)
    return { name, key, seen, action, value: undefined, isBinary: false, lease: '', ttlMs: undefined }
  const value = tuple[4]
  const isBinary = tuple[5]
  const lease = tuple[6]
  const ttlMs = tuple[7]
  if (
    tuple.length !== 8 ||
    (value !== null && typeof value !== 'string') ||
    typeof isBinary !== 'boolean' ||
    typeof lease !== 'string' ||
    (ttlMs !== null && typeof ttlMs !== 'number')
  )
    return undefined
  return { name, key, seen, action, value: value ?? undefined, isBinary, lease, ttlMs: ttlMs ?? undefined }
}

export function readCommand(tuple: unknown): Command | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 0:
      return readUnknown(tuple)
    case 1:
      return readOpenSession(tuple)
    case 2:
      return readKeepAlive(tuple)
    case 3:
      return readCloseSession(tuple)
    case 4:
      return readSetMemberAddresses(tuple)
    case 5:
      return readForgetMember(tuple)
    case 6:
      return readRaiseFeatureLevel(tuple)
    case 7:
      return readRegisterDisk(tuple)
    case 8:
      return readFoundCluster(tuple)
    case 9:
      return readSetAccessPolicy(tuple)
    case 10:
      return readEndSession(tuple)
    case 11:
      return readSetResultQuota(tuple)
    case 12:
      return readKeepAliveSessions(tuple)
    case 13:
      return readOpenAdapter(tuple)
    case 14:
      return readOpenOperator(tuple)
    case 15:
      return readRevokeCertificates(tuple)
    case 16:
      return readAdvanceSchedules(tuple)
    case 17:
      return readSetDeadlines(tuple)
    case 20:
      return readForgetResults(tuple)
    case 64:
      return readAcquire(tuple)
    case 65:
      return readRelease(tuple)
    case 66:
      return readCancel(tuple)
    case 67:
      return readUpdate(tuple)
    case 68:
      return readDowngrade(tuple)
    case 69:
      return readForceRelease(tuple)
    case 70:
      return readRequestRelease(tuple)
    case 71:
      return readSuspend(tuple)
    case 72:
      return readResume(tuple)
    case 73:
      return readSwap(tuple)
    case 74:
      return readGrantLease(tuple)
    case 75:
      return readAcquireAny(tuple)
    case 76:
      return readResize(tuple)
    case 77:
      return readFinish(tuple)
    case 78:
      return readSettle(tuple)
    case 79:
      return readRunSchedule(tuple)
    case 80:
      return readForgetSchedule(tuple)
    case 127:
      return readUnknownRequest(tuple)
    default:
      return undefined
  }
}

function readUnknown(tuple: readonly unknown[]): Unknown | undefined {
  if (tuple.length !== 1) return undefined
  return { op: 'unknown' }
}

function readOpenSession(tuple: readonly unknown[]): OpenSession | undefined {
  const key = tuple[1]
  const ttlMs = tuple[2]
  const label = tuple[3]
  if (typeof key !== 'number' || typeof ttlMs !== 'number' || typeof label !== 'string') return undefined
  if (tuple.length === 4) return { op: 'openSession', key, ttlMs, label, principal: DEFAULT_PRINCIPAL }
  const name = tuple[4]
  const roles = tuple[5]
  if (tuple.length !== 6 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'openSession',
    key,
    ttlMs,
    label,
    principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readKeepAlive(tuple: readonly unknown[]): KeepAlive | undefined {
  const session = tuple[1]
  const key = tuple[2]
  if (tuple.length !== 3 || typeof session !== 'number' || typeof key !== 'number') return undefined
  return { op: 'keepAlive', session, key }
}

function readCloseSession(tuple: readonly unknown[]): CloseSession | undefined {
  const session = tuple[1]
  const key = tuple[2]
  if (tuple.length !== 3 || typeof session !== 'number' || typeof key !== 'number') return undefined
  return { op: 'closeSession', session, key }
}

function readSetMemberAddresses(tuple: readonly unknown[]): SetMemberAddresses | undefined {
  const node = tuple[1]
  const peer = tuple[2]
  const client = tuple[3]
  if (
    tuple.length !== 4 ||
    typeof node !== 'number' ||
    typeof peer !== 'string' ||
    typeof client !== 'string'
  )
    return undefined
  return { op: 'setMemberAddresses', node, peer, client }
}

function readForgetMember(tuple: readonly unknown[]): ForgetMember | undefined {
  const node = tuple[1]
  if (tuple.length !== 2 || typeof node !== 'number') return undefined
  return { op: 'forgetMember', node }
}

function readRaiseFeatureLevel(tuple: readonly unknown[]): RaiseFeatureLevel | undefined {
  const level = tuple[1]
  if (tuple.length !== 2 || typeof level !== 'number') return undefined
  return { op: 'raiseFeatureLevel', level }
}

function readRegisterDisk(tuple: readonly unknown[]): RegisterDisk | undefined {
  const node = tuple[1]
  const disk = tuple[2]
  if (tuple.length !== 3 || typeof node !== 'number' || typeof disk !== 'number') return undefined
  return { op: 'registerDisk', node, disk }
}

function readFoundCluster(tuple: readonly unknown[]): FoundCluster | undefined {
  const foundingId = tuple[1]
  const wallMs = tuple[2]
  if (typeof foundingId !== 'number' || typeof wallMs !== 'number') return undefined
  if (tuple.length === 3) return { op: 'foundCluster', foundingId, wallMs, tokensFromClock: false }
  const tokensFromClock = tuple[3]
  if (tuple.length !== 4 || typeof tokensFromClock !== 'boolean') return undefined
  return { op: 'foundCluster', foundingId, wallMs, tokensFromClock }
}

function readSetAccessPolicy(tuple: readonly unknown[]): SetAccessPolicy | undefined {
  const ifRevision = tuple[1]
  const policy = readPolicy(tuple[2])
  if (typeof ifRevision !== 'number' || policy === undefined) return undefined
  if (tuple.length === 3)
    return { op: 'setAccessPolicy', ifRevision, policy, resultLimits: undefined, by: DEFAULT_PRINCIPAL }
  const name = tuple[3]
  const roles = tuple[4]
  if (typeof name !== 'string' || !isTexts(roles)) return undefined
  if (tuple.length === 5)
    return {
      op: 'setAccessPolicy',
      ifRevision,
      policy,
      resultLimits: undefined,
      by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
    }
  const resultLimits = tuple[5] === null ? undefined : readList(tuple[5], readResultLimit)
  if (tuple.length !== 6 || (resultLimits === undefined && tuple[5] !== null)) return undefined
  return {
    op: 'setAccessPolicy',
    ifRevision,
    policy,
    resultLimits,
    by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readEndSession(tuple: readonly unknown[]): EndSession | undefined {
  const id = tuple[1]
  if (typeof id !== 'number') return undefined
  if (tuple.length === 2) return { op: 'endSession', id, by: DEFAULT_PRINCIPAL }
  const name = tuple[2]
  const roles = tuple[3]
  if (tuple.length !== 4 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return { op: 'endSession', id, by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles } }
}

function readSetResultQuota(tuple: readonly unknown[]): SetResultQuota | undefined {
  const quotaBytes = tuple[1]
  if (typeof quotaBytes !== 'number') return undefined
  if (tuple.length === 2) return { op: 'setResultQuota', quotaBytes, by: DEFAULT_PRINCIPAL }
  const name = tuple[2]
  const roles = tuple[3]
  if (tuple.length !== 4 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'setResultQuota',
    quotaBytes,
    by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readKeepAliveSessions(tuple: readonly unknown[]): KeepAliveSessions | undefined {
  const sessions = readList(tuple[1], readRenewedSession)
  if (tuple.length !== 2 || sessions === undefined) return undefined
  return { op: 'keepAliveSessions', sessions }
}

function readOpenAdapter(tuple: readonly unknown[]): OpenAdapter | undefined {
  const key = tuple[1]
  const label = tuple[2]
  if (typeof key !== 'number' || typeof label !== 'string') return undefined
  if (tuple.length === 3) return { op: 'openAdapter', key, label, principal: DEFAULT_PRINCIPAL }
  const name = tuple[3]
  const roles = tuple[4]
  if (tuple.length !== 5 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'openAdapter',
    key,
    label,
    principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readOpenOperator(tuple: readonly unknown[]): OpenOperator | undefined {
  const key = tuple[1]
  const label = tuple[2]
  if (typeof key !== 'number' || typeof label !== 'string') return undefined
  if (tuple.length === 3) return { op: 'openOperator', key, label, principal: DEFAULT_PRINCIPAL }
  const name = tuple[3]
  const roles = tuple[4]
  if (tuple.length !== 5 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'openOperator',
    key,
    label,
    principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readRevokeCertificates(tuple: readonly unknown[]): RevokeCertificates | undefined {
  const ifRevision = tuple[1]
  const selector = tuple[2]
  const note = tuple[3]
  const undo = tuple[4]
  const shown = tuple[5]
  if (
    typeof ifRevision !== 'number' ||
    typeof selector !== 'string' ||
    typeof note !== 'string' ||
    typeof undo !== 'boolean' ||
    !isTexts(shown)
  )
    return undefined
  if (tuple.length === 6)
    return { op: 'revokeCertificates', ifRevision, selector, note, undo, shown, by: DEFAULT_PRINCIPAL }
  const name = tuple[6]
  const roles = tuple[7]
  if (tuple.length !== 8 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'revokeCertificates',
    ifRevision,
    selector,
    note,
    undo,
    shown,
    by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readAdvanceSchedules(tuple: readonly unknown[]): AdvanceSchedules | undefined {
  const wallMs = tuple[1]
  const schedules = readList(tuple[2], readScheduleAdvance)
  if (typeof wallMs !== 'number' || schedules === undefined) return undefined
  if (tuple.length === 3) return { op: 'advanceSchedules', wallMs, schedules, doubtMs: 0 }
  const doubtMs = tuple[3]
  if (tuple.length !== 4 || typeof doubtMs !== 'number') return undefined
  return { op: 'advanceSchedules', wallMs, schedules, doubtMs }
}

function readSetDeadlines(tuple: readonly unknown[]): SetDeadlines | undefined {
  const sessions = readList(tuple[1], readOverdueSession)
  if (tuple.length !== 2 || sessions === undefined) return undefined
  return { op: 'setDeadlines', sessions }
}

function readForgetResults(tuple: readonly unknown[]): ForgetResults | undefined {
  const keys = tuple[1]
  const upTo = tuple[2]
  if (!isTexts(keys) || typeof upTo !== 'number') return undefined
  if (tuple.length === 3) return { op: 'forgetResults', keys, upTo, by: DEFAULT_PRINCIPAL }
  const name = tuple[3]
  const roles = tuple[4]
  if (tuple.length !== 5 || typeof name !== 'string' || !isTexts(roles)) return undefined
  return {
    op: 'forgetResults',
    keys,
    upTo,
    by: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readAcquire(tuple: readonly unknown[]): Acquire | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const names = tuple[5]
  const waitMs = tuple[6]
  const label = tuple[7]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    !isTexts(names) ||
    (waitMs !== null && typeof waitMs !== 'number') ||
    typeof label !== 'string'
  )
    return undefined
  if (tuple.length === 8)
    return {
      op: 'acquire',
      session,
      key,
      slot,
      seq,
      names,
      waitMs: waitMs ?? undefined,
      label,
      data: '',
      mode: DEFAULT_MODE,
      work: undefined,
      offer: undefined,
      options: DEFAULT_ACQUIRE_OPTIONS,
    }
  const data = tuple[8]
  const mode = readMode(tuple[9])
  const owner = tuple[10]
  const reentrant = tuple[11]
  const priority = tuple[12]
  const steal = tuple[13]
  const upgradeToken = tuple[14]
  const lockDelayMs = tuple[15]
  const minHoldMs = tuple[16]
  const fingerprint = tuple[17]
  const traceParent = tuple[18]
  if (
    typeof data !== 'string' ||
    mode === undefined ||
    typeof owner !== 'string' ||
    typeof reentrant !== 'boolean' ||
    typeof priority !== 'number' ||
    typeof steal !== 'boolean' ||
    typeof upgradeToken !== 'number' ||
    typeof lockDelayMs !== 'number' ||
    typeof minHoldMs !== 'number' ||
    (fingerprint !== null && typeof fingerprint !== 'string') ||
    typeof traceParent !== 'string'
  )
    return undefined
  if (tuple.length === 19)
    return {
      op: 'acquire',
      session,
      key,
      slot,
      seq,
      names,
      waitMs: waitMs ?? undefined,
      label,
      data,
      mode,
      work: undefined,
      offer: undefined,
      options:
        owner === '' &&
        !reentrant &&
        priority === 0 &&
        !steal &&
        upgradeToken === 0 &&
        lockDelayMs === 0 &&
        minHoldMs === 0 &&
        fingerprint === null &&
        traceParent === ''
          ? DEFAULT_ACQUIRE_OPTIONS
          : {
              owner,
              reentrant,
              priority,
              steal,
              upgradeToken,
              lockDelayMs,
              minHoldMs,
              fingerprint: fingerprint ?? undefined,
              traceParent,
            },
    }
  const work = tuple[19] === null ? undefined : readWorkRun(tuple[19])
  if (work === undefined && tuple[19] !== null) return undefined
  if (tuple.length === 20)
    return {
      op: 'acquire',
      session,
      key,
      slot,
      seq,
      names,
      waitMs: waitMs ?? undefined,
      label,
      data,
      mode,
      work,
      offer: undefined,
      options:
        owner === '' &&
        !reentrant &&
        priority === 0 &&
        !steal &&
        upgradeToken === 0 &&
        lockDelayMs === 0 &&
        minHoldMs === 0 &&
        fingerprint === null &&
        traceParent === ''
          ? DEFAULT_ACQUIRE_OPTIONS
          : {
              owner,
              reentrant,
              priority,
              steal,
              upgradeToken,
              lockDelayMs,
              minHoldMs,
              fingerprint: fingerprint ?? undefined,
              traceParent,
            },
    }
  const offer = tuple[20] === null ? undefined : readOffer(tuple[20])
  if (tuple.length !== 21 || (offer === undefined && tuple[20] !== null)) return undefined
  return {
    op: 'acquire',
    session,
    key,
    slot,
    seq,
    names,
    waitMs: waitMs ?? undefined,
    label,
    data,
    mode,
    work,
    offer,
    options:
      owner === '' &&
      !reentrant &&
      priority === 0 &&
      !steal &&
      upgradeToken === 0 &&
      lockDelayMs === 0 &&
      minHoldMs === 0 &&
      fingerprint === null &&
      traceParent === ''
        ? DEFAULT_ACQUIRE_OPTIONS
        : {
            owner,
            reentrant,
            priority,
            steal,
            upgradeToken,
            lockDelayMs,
            minHoldMs,
            fingerprint: fingerprint ?? undefined,
            traceParent,
          },
  }
}

function readRelease(tuple: readonly unknown[]): Release | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const token = tuple[5]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof token !== 'number'
  )
    return undefined
  if (tuple.length === 6)
    return {
      op: 'release',
      session,
      key,
      slot,
      seq,
      token,
      successor: 0,
      cooldownMs: 0,
      result: undefined,
      dropsResult: false,
    }
  const successor = tuple[6]
  const cooldownMs = tuple[7]
  const result = tuple[8] === null ? undefined : readWorkResult(tuple[8])
  if (
    typeof successor !== 'number' ||
    typeof cooldownMs !== 'number' ||
    (result === undefined && tuple[8] !== null)
  )
    return undefined
  if (tuple.length === 9)
    return {
      op: 'release',
      session,
      key,
      slot,
      seq,
      token,
      successor,
      cooldownMs,
      result,
      dropsResult: false,
    }
  const dropsResult = tuple[9]
  if (tuple.length !== 10 || typeof dropsResult !== 'boolean') return undefined
  return { op: 'release', session, key, slot, seq, token, successor, cooldownMs, result, dropsResult }
}

function readCancel(tuple: readonly unknown[]): Cancel | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  if (
    tuple.length !== 5 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number'
  )
    return undefined
  return { op: 'cancel', session, key, slot, seq }
}

function readUpdate(tuple: readonly unknown[]): Update | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const token = tuple[5]
  const data = tuple[6]
  if (
    tuple.length !== 7 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof token !== 'number' ||
    typeof data !== 'string'
  )
    return undefined
  return { op: 'update', session, key, slot, seq, token, data }
}

function readDowngrade(tuple: readonly unknown[]): Downgrade | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const token = tuple[5]
  if (
    tuple.length !== 6 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof token !== 'number'
  )
    return undefined
  return { op: 'downgrade', session, key, slot, seq, token }
}

function readForceRelease(tuple: readonly unknown[]): ForceRelease | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const note = tuple[6]
  const token = tuple[7]
  if (
    tuple.length !== 8 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof note !== 'string' ||
    typeof token !== 'number'
  )
    return undefined
  return { op: 'forceRelease', session, key, slot, seq, name, note, token }
}

function readRequestRelease(tuple: readonly unknown[]): RequestRelease | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const note = tuple[6]
  const token = tuple[7]
  if (
    tuple.length !== 8 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof note !== 'string' ||
    typeof token !== 'number'
  )
    return undefined
  return { op: 'requestRelease', session, key, slot, seq, name, note, token }
}

function readSuspend(tuple: readonly unknown[]): Suspend | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const note = tuple[6]
  const forMs = tuple[7]
  if (
    tuple.length !== 8 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof note !== 'string' ||
    (forMs !== null && typeof forMs !== 'number')
  )
    return undefined
  return { op: 'suspend', session, key, slot, seq, name, note, forMs: forMs ?? undefined }
}

function readResume(tuple: readonly unknown[]): Resume | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const note = tuple[6]
  if (
    tuple.length !== 7 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof note !== 'string'
  )
    return undefined
  return { op: 'resume', session, key, slot, seq, name, note }
}

function readSwap(tuple: readonly unknown[]): Swap | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const steps = readList(tuple[5], readKeyStep)
  const label = tuple[6]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    steps === undefined ||
    typeof label !== 'string'
  )
    return undefined
  if (tuple.length === 7) return { op: 'swap', session, key, slot, seq, steps, label, notAfter: undefined }
  const notAfter = tuple[7]
  if (tuple.length !== 8 || (notAfter !== null && typeof notAfter !== 'number')) return undefined
  return { op: 'swap', session, key, slot, seq, steps, label, notAfter: notAfter ?? undefined }
}

function readGrantLease(tuple: readonly unknown[]): GrantLease | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const lease = tuple[5]
  const ttlMs = tuple[6]
  const label = tuple[7]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof lease !== 'string' ||
    typeof ttlMs !== 'number' ||
    typeof label !== 'string'
  )
    return undefined
  if (tuple.length === 8)
    return { op: 'grantLease', session, key, slot, seq, lease, ttlMs, label, notAfter: undefined }
  const notAfter = tuple[8]
  if (tuple.length !== 9 || (notAfter !== null && typeof notAfter !== 'number')) return undefined
  return { op: 'grantLease', session, key, slot, seq, lease, ttlMs, label, notAfter: notAfter ?? undefined }
}

function readAcquireAny(tuple: readonly unknown[]): AcquireAny | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const names = tuple[5]
  const count = tuple[6]
  const label = tuple[7]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    !isTexts(names) ||
    typeof count !== 'number' ||
    typeof label !== 'string'
  )
    return undefined
  if (tuple.length === 8)
    return {
      op: 'acquireAny',
      session,
      key,
      slot,
      seq,
      names,
      count,
      label,
      owner: '',
      lockDelayMs: 0,
      minHoldMs: 0,
      traceParent: '',
    }
  const owner = tuple[8]
  const lockDelayMs = tuple[9]
  const minHoldMs = tuple[10]
  const traceParent = tuple[11]
  if (
    tuple.length !== 12 ||
    typeof owner !== 'string' ||
    typeof lockDelayMs !== 'number' ||
    typeof minHoldMs !== 'number' ||
    typeof traceParent !== 'string'
  )
    return undefined
  return {
    op: 'acquireAny',
    session,
    key,
    slot,
    seq,
    names,
    count,
    label,
    owner,
    lockDelayMs,
    minHoldMs,
    traceParent,
  }
}

function readResize(tuple: readonly unknown[]): Resize | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const capacity = tuple[6]
  const unset = tuple[7]
  if (
    tuple.length !== 8 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    (capacity !== null && typeof capacity !== 'number') ||
    typeof unset !== 'boolean'
  )
    return undefined
  return { op: 'resize', session, key, slot, seq, name, capacity: capacity ?? undefined, unset }
}

function readFinish(tuple: readonly unknown[]): Finish | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const run = tuple[6]
  const result = tuple[7]
  const notDone = tuple[8]
  const ttlMs = tuple[9]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof run !== 'number' ||
    (result !== null && typeof result !== 'string') ||
    typeof notDone !== 'boolean' ||
    typeof ttlMs !== 'number'
  )
    return undefined
  if (tuple.length === 10)
    return {
      op: 'finish',
      session,
      key,
      slot,
      seq,
      name,
      run,
      result: result ?? undefined,
      notDone,
      ttlMs,
      afterSession: 0,
      repeatable: false,
      fingerprint: '',
      failed: false,
      exitCode: undefined,
      dropsResult: false,
    }
  const afterSession = tuple[10]
  const repeatable = tuple[11]
  const fingerprint = tuple[12]
  if (typeof afterSession !== 'number' || typeof repeatable !== 'boolean' || typeof fingerprint !== 'string')
    return undefined
  if (tuple.length === 13)
    return {
      op: 'finish',
      session,
      key,
      slot,
      seq,
      name,
      run,
      result: result ?? undefined,
      notDone,
      ttlMs,
      afterSession,
      repeatable,
      fingerprint,
      failed: false,
      exitCode: undefined,
      dropsResult: false,
    }
  const failed = tuple[13]
  const exitCode = tuple[14]
  const dropsResult = tuple[15]
  if (
    tuple.length !== 16 ||
    typeof failed !== 'boolean' ||
    (exitCode !== null && typeof exitCode !== 'number') ||
    typeof dropsResult !== 'boolean'
  )
    return undefined
  return {
    op: 'finish',
    session,
    key,
    slot,
    seq,
    name,
    run,
    result: result ?? undefined,
    notDone,
    ttlMs,
    afterSession,
    repeatable,
    fingerprint,
    failed,
    exitCode: exitCode ?? undefined,
    dropsResult,
  }
}

function readSettle(tuple: readonly unknown[]): Settle | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  const note = tuple[6]
  const result = tuple[7]
  const notDone = tuple[8]
  const token = tuple[9]
  const ttlMs = tuple[10]
  if (
    tuple.length !== 11 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string' ||
    typeof note !== 'string' ||
    (result !== null && typeof result !== 'string') ||
    typeof notDone !== 'boolean' ||
    typeof token !== 'number' ||
    typeof ttlMs !== 'number'
  )
    return undefined
  return {
    op: 'settle',
    session,
    key,
    slot,
    seq,
    name,
    note,
    result: result ?? undefined,
    notDone,
    token,
    ttlMs,
  }
}

function readRunSchedule(tuple: readonly unknown[]): RunSchedule | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  if (
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string'
  )
    return undefined
  if (tuple.length === 6) return { op: 'runSchedule', session, key, slot, seq, name, dueMs: 0 }
  const dueMs = tuple[6]
  if (tuple.length !== 7 || typeof dueMs !== 'number') return undefined
  return { op: 'runSchedule', session, key, slot, seq, name, dueMs }
}

function readForgetSchedule(tuple: readonly unknown[]): ForgetSchedule | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const name = tuple[5]
  if (
    tuple.length !== 6 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    typeof name !== 'string'
  )
    return undefined
  return { op: 'forgetSchedule', session, key, slot, seq, name }
}

function readUnknownRequest(tuple: readonly unknown[]): UnknownRequest | undefined {
  const session = tuple[1]
  const key = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  if (
    tuple.length !== 5 ||
    typeof session !== 'number' ||
    typeof key !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number'
  )
    return undefined
  return { op: 'unknownRequest', session, key, slot, seq }
}

export function checkPrincipalFields(value: Principal): Refused | undefined {
  return checkText('name', value.name, 0, 256) ?? checkTexts('roles', value.roles, 0, 16, 0, 256)
}

export function checkSessionAndKeyFields(value: SessionAndKey): Refused | undefined {
  return (
    checkInteger('session', value.session, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('key', value.key, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkPolicyRuleFields(value: PolicyRule): Refused | undefined {
  return checkText('prefix', value.prefix, 0, 512)
}

export function checkUserQuotaFields(value: UserQuota): Refused | undefined {
  return (
    checkInteger('sessions', value.sessions, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('names', value.names, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('waiters', value.waiters, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('watches', value.watches, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('requests_per_second', value.requestsPerSecond, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkPolicyRoleFields(value: PolicyRole): Refused | undefined {
  return (
    checkText('name', value.name, 1, 256) ??
    checkEach('rules', value.rules, 0, 256, checkPolicyRuleFields) ??
    (value.quota === DEFAULT_USER_QUOTA ? undefined : checkUserQuotaFields(value.quota))
  )
}

export function checkPolicyUserFields(value: PolicyUser): Refused | undefined {
  return checkText('name', value.name, 1, 256) ?? checkTexts('roles', value.roles, 0, 16, 0, 256)
}

export function checkPolicyTokenFields(value: PolicyToken): Refused | undefined {
  return checkText('hash', value.hash, 1, 64) ?? checkText('user', value.user, 1, 256)
}

export function checkPolicyFields(value: Policy): Refused | undefined {
  return (
    checkEach('roles', value.roles, 0, 1_000, checkPolicyRoleFields) ??
    checkEach('users', value.users, 0, 2_000, checkPolicyUserFields) ??
    checkEach('tokens', value.tokens, 0, 2_000, checkPolicyTokenFields)
  )
}

export function checkResultLimitFields(value: ResultLimit): Refused | undefined {
  return checkText('role', value.role, 1, 256) ?? checkInteger('bytes', value.bytes, 1, 4_294_967_296)
}

export function checkRenewedSessionFields(value: RenewedSession): Refused | undefined {
  return (
    checkInteger('session', value.session, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('key', value.key, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkScheduleAdvanceFields(value: ScheduleAdvance): Refused | undefined {
  return (
    checkText('name', value.name, 1, 512) ??
    checkInteger('due_ms', value.dueMs, 0, Number.MAX_SAFE_INTEGER) ??
    checkTexts('times', value.times, 0, 8, 0, 321) ??
    checkInteger('first_missed_ms', value.firstMissedMs, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('last_missed_ms', value.lastMissedMs, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkOverdueSessionFields(value: OverdueSession): Refused | undefined {
  return (
    checkInteger('session', value.session, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('heard_at', value.heardAt, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkRequestIdFields(value: RequestId): Refused | undefined {
  return (
    checkSessionAndKeyFields(value) ??
    checkInteger('slot', value.slot, 0, 65_536) ??
    checkInteger('seq', value.seq, 1, Number.MAX_SAFE_INTEGER)
  )
}

export function checkModeFields(value: Mode): Refused | undefined {
  switch (value.kind) {
    case 'permits':
      return checkPermitsModeFields(value)
    default:
      return undefined
  }
}

export function checkPermitsModeFields(value: PermitsMode): Refused | undefined {
  return (
    checkInteger('permits', value.permits, 1, 1_024) ?? checkInteger('capacity', value.capacity, 1, 65_536)
  )
}

export function checkAcquireOptionsFields(value: AcquireOptions): Refused | undefined {
  return (
    checkText('owner', value.owner, 0, 256) ??
    checkInteger('priority', value.priority, 0, 255) ??
    checkInteger('upgrade_token', value.upgradeToken, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('lock_delay_ms', value.lockDelayMs, 0, 2_678_400_000) ??
    checkInteger('min_hold_ms', value.minHoldMs, 0, 2_678_400_000) ??
    (value.fingerprint === undefined ? undefined : checkText('fingerprint', value.fingerprint, 0, 256)) ??
    checkText('trace_parent', value.traceParent, 0, 256)
  )
}

export function checkWorkRunFields(value: WorkRun): Refused | undefined {
  return (
    checkInteger('run', value.run, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('ttl_ms', value.ttlMs, 1, 2_678_400_000) ??
    checkData('description', value.description, 512)
  )
}

export function checkOfferFields(value: Offer): Refused | undefined {
  return (
    checkInteger('run', value.run, 1, Number.MAX_SAFE_INTEGER) ??
    checkText('cron', value.cron, 0, 256) ??
    checkText('time_zone', value.timeZone, 0, 64) ??
    checkInteger('every_ms', value.everyMs, 0, 2_678_400_000) ??
    checkInteger('at_least_ms', value.atLeastMs, 0, 2_678_400_000)
  )
}

export function checkWorkResultFields(value: WorkResult): Refused | undefined {
  return (
    checkData('result', value.result, 16_384) ??
    checkInteger('result_ttl_ms', value.resultTtlMs, 1, 2_678_400_000)
  )
}

export function checkKeyStepFields(value: KeyStep): Refused | undefined {
  return (
    checkText('name', value.name, 1, 512) ??
    checkText('key', value.key, 0, 64) ??
    checkInteger('seen', value.seen, 0, Number.MAX_SAFE_INTEGER) ??
    (value.value === undefined ? undefined : checkData('value', value.value, 16_384)) ??
    checkText('lease', value.lease, 0, 20) ??
    (value.ttlMs === undefined ? undefined : checkInteger('ttl_ms', value.ttlMs, 0, 3_155_760_000_000_000))
  )
}

export function checkCommandFields(value: Command): Refused | undefined {
  switch (value.op) {
    case 'openSession':
      return checkOpenSessionFields(value)
    case 'keepAlive':
      return checkSessionAndKeyFields(value)
    case 'closeSession':
      return checkSessionAndKeyFields(value)
    case 'setMemberAddresses':
      return checkSetMemberAddressesFields(value)
    case 'forgetMember':
      return checkForgetMemberFields(value)
    case 'raiseFeatureLevel':
      return checkRaiseFeatureLevelFields(value)
    case 'registerDisk':
      return checkRegisterDiskFields(value)
    case 'foundCluster':
      return checkFoundClusterFields(value)
    case 'setAccessPolicy':
      return checkSetAccessPolicyFields(value)
    case 'endSession':
      return checkEndSessionFields(value)
    case 'setResultQuota':
      return checkSetResultQuotaFields(value)
    case 'keepAliveSessions':
      return checkKeepAliveSessionsFields(value)
    case 'openAdapter':
      return checkOpenAdapterFields(value)
    case 'openOperator':
      return checkOpenOperatorFields(value)
    case 'revokeCertificates':
      return checkRevokeCertificatesFields(value)
    case 'advanceSchedules':
      return checkAdvanceSchedulesFields(value)
    case 'setDeadlines':
      return checkSetDeadlinesFields(value)
    case 'forgetResults':
      return checkForgetResultsFields(value)
    case 'acquire':
      return checkAcquireFields(value)
    case 'release':
      return checkReleaseFields(value)
    case 'cancel':
      return checkRequestIdFields(value)
    case 'update':
      return checkUpdateFields(value)
    case 'downgrade':
      return checkDowngradeFields(value)
    case 'forceRelease':
      return checkForceReleaseFields(value)
    case 'requestRelease':
      return checkRequestReleaseFields(value)
    case 'suspend':
      return checkSuspendFields(value)
    case 'resume':
      return checkResumeFields(value)
    case 'swap':
      return checkSwapFields(value)
    case 'grantLease':
      return checkGrantLeaseFields(value)
    case 'acquireAny':
      return checkAcquireAnyFields(value)
    case 'resize':
      return checkResizeFields(value)
    case 'finish':
      return checkFinishFields(value)
    case 'settle':
      return checkSettleFields(value)
    case 'runSchedule':
      return checkRunScheduleFields(value)
    case 'forgetSchedule':
      return checkForgetScheduleFields(value)
    case 'unknownRequest':
      return checkRequestIdFields(value)
    default:
      return undefined
  }
}

export function checkOpenSessionFields(value: OpenSession): Refused | undefined {
  return (
    checkInteger('key', value.key, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('ttl_ms', value.ttlMs, 100, 86_400_000) ??
    checkText('label', value.label, 0, 256) ??
    (value.principal === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.principal))
  )
}

export function checkSetMemberAddressesFields(value: SetMemberAddresses): Refused | undefined {
  return (
    checkInteger('node', value.node, 1, 65_535) ??
    checkText('peer', value.peer, 1, 300) ??
    checkText('client', value.client, 1, 300)
  )
}

export function checkForgetMemberFields(value: ForgetMember): Refused | undefined {
  return checkInteger('node', value.node, 1, 65_535)
}

export function checkRaiseFeatureLevelFields(value: RaiseFeatureLevel): Refused | undefined {
  return checkInteger('level', value.level, 1, Number.MAX_SAFE_INTEGER)
}

export function checkRegisterDiskFields(value: RegisterDisk): Refused | undefined {
  return (
    checkInteger('node', value.node, 1, 65_535) ??
    checkInteger('disk', value.disk, 1, Number.MAX_SAFE_INTEGER)
  )
}

export function checkFoundClusterFields(value: FoundCluster): Refused | undefined {
  return (
    checkInteger('founding_id', value.foundingId, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('wall_ms', value.wallMs, 1, Number.MAX_SAFE_INTEGER)
  )
}

export function checkSetAccessPolicyFields(value: SetAccessPolicy): Refused | undefined {
  return (
    checkInteger('if_revision', value.ifRevision, 0, Number.MAX_SAFE_INTEGER) ??
    checkPolicyFields(value.policy) ??
    (value.resultLimits === undefined
      ? undefined
      : checkEach('result_limits', value.resultLimits, 1, 1_000, checkResultLimitFields)) ??
    (value.by === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.by))
  )
}

export function checkEndSessionFields(value: EndSession): Refused | undefined {
  return (
    checkInteger('id', value.id, 1, Number.MAX_SAFE_INTEGER) ??
    (value.by === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.by))
  )
}

export function checkSetResultQuotaFields(value: SetResultQuota): Refused | undefined {
  return (
    checkInteger('quota_bytes', value.quotaBytes, 1, 4_294_967_296) ??
    (value.by === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.by))
  )
}

export function checkKeepAliveSessionsFields(value: KeepAliveSessions): Refused | undefined {
  return checkEach('sessions', value.sessions, 1, 1_000, checkRenewedSessionFields)
}

export function checkOpenAdapterFields(value: OpenAdapter): Refused | undefined {
  return (
    checkInteger('key', value.key, 1, Number.MAX_SAFE_INTEGER) ??
    checkText('label', value.label, 0, 256) ??
    (value.principal === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.principal))
  )
}

export function checkOpenOperatorFields(value: OpenOperator): Refused | undefined {
  return (
    checkInteger('key', value.key, 0, Number.MAX_SAFE_INTEGER) ??
    checkText('label', value.label, 0, 256) ??
    (value.principal === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.principal))
  )
}

export function checkRevokeCertificatesFields(value: RevokeCertificates): Refused | undefined {
  return (
    checkInteger('if_revision', value.ifRevision, 0, Number.MAX_SAFE_INTEGER) ??
    checkText('selector', value.selector, 1, 261) ??
    checkText('note', value.note, 0, 256) ??
    checkTexts('shown', value.shown, 0, 2, 1, 261) ??
    (value.by === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.by))
  )
}

export function checkAdvanceSchedulesFields(value: AdvanceSchedules): Refused | undefined {
  return (
    checkInteger('wall_ms', value.wallMs, 0, Number.MAX_SAFE_INTEGER) ??
    checkEach('schedules', value.schedules, 0, 128, checkScheduleAdvanceFields) ??
    checkInteger('doubt_ms', value.doubtMs, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkSetDeadlinesFields(value: SetDeadlines): Refused | undefined {
  return checkEach('sessions', value.sessions, 1, 2_000, checkOverdueSessionFields)
}

export function checkForgetResultsFields(value: ForgetResults): Refused | undefined {
  return (
    checkTexts('keys', value.keys, 1, 256, 1, 512) ??
    checkInteger('up_to', value.upTo, 1, Number.MAX_SAFE_INTEGER) ??
    (value.by === DEFAULT_PRINCIPAL ? undefined : checkPrincipalFields(value.by))
  )
}

export function checkAcquireFields(value: Acquire): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkTexts('names', value.names, 1, 64, 1, 512) ??
    (value.waitMs === undefined ? undefined : checkInteger('wait_ms', value.waitMs, 0, 86_400_000)) ??
    checkText('label', value.label, 0, 256) ??
    checkData('data', value.data, 16_384) ??
    checkModeFields(value.mode) ??
    (value.work === undefined ? undefined : checkWorkRunFields(value.work)) ??
    (value.offer === undefined ? undefined : checkOfferFields(value.offer)) ??
    (value.options === DEFAULT_ACQUIRE_OPTIONS ? undefined : checkAcquireOptionsFields(value.options))
  )
}

export function checkReleaseFields(value: Release): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkInteger('token', value.token, 1, Number.MAX_SAFE_INTEGER) ??
    checkInteger('successor', value.successor, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('cooldown_ms', value.cooldownMs, 0, 2_678_400_000) ??
    (value.result === undefined ? undefined : checkWorkResultFields(value.result))
  )
}

export function checkUpdateFields(value: Update): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkInteger('token', value.token, 1, Number.MAX_SAFE_INTEGER) ??
    checkData('data', value.data, 16_384)
  )
}

export function checkDowngradeFields(value: Downgrade): Refused | undefined {
  return checkRequestIdFields(value) ?? checkInteger('token', value.token, 1, Number.MAX_SAFE_INTEGER)
}

export function checkForceReleaseFields(value: ForceRelease): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkText('note', value.note, 0, 256) ??
    checkInteger('token', value.token, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkRequestReleaseFields(value: RequestRelease): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkText('note', value.note, 0, 256) ??
    checkInteger('token', value.token, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkSuspendFields(value: Suspend): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkText('note', value.note, 0, 256) ??
    (value.forMs === undefined ? undefined : checkInteger('for_ms', value.forMs, 1, 2_678_400_000))
  )
}

export function checkResumeFields(value: Resume): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkText('note', value.note, 0, 256)
  )
}

export function checkSwapFields(value: Swap): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkEach('steps', value.steps, 1, 128, checkKeyStepFields) ??
    checkText('label', value.label, 0, 256) ??
    (value.notAfter === undefined
      ? undefined
      : checkInteger('not_after', value.notAfter, 0, Number.MAX_SAFE_INTEGER))
  )
}

export function checkGrantLeaseFields(value: GrantLease): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('lease', value.lease, 1, 20) ??
    checkInteger('ttl_ms', value.ttlMs, 100, 2_678_400_000) ??
    checkText('label', value.label, 0, 256) ??
    (value.notAfter === undefined
      ? undefined
      : checkInteger('not_after', value.notAfter, 0, Number.MAX_SAFE_INTEGER))
  )
}

export function checkAcquireAnyFields(value: AcquireAny): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkTexts('names', value.names, 1, 128, 1, 512) ??
    checkInteger('count', value.count, 1, 128) ??
    checkText('label', value.label, 0, 256) ??
    checkText('owner', value.owner, 0, 256) ??
    checkInteger('lock_delay_ms', value.lockDelayMs, 0, 2_678_400_000) ??
    checkInteger('min_hold_ms', value.minHoldMs, 0, 2_678_400_000) ??
    checkText('trace_parent', value.traceParent, 0, 256)
  )
}

export function checkResizeFields(value: Resize): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    (value.capacity === undefined ? undefined : checkInteger('capacity', value.capacity, 1, 65_536))
  )
}

export function checkFinishFields(value: Finish): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkInteger('run', value.run, 1, Number.MAX_SAFE_INTEGER) ??
    (value.result === undefined ? undefined : checkData('result', value.result, 16_384)) ??
    checkInteger('ttl_ms', value.ttlMs, 0, 2_678_400_000) ??
    checkInteger('after_session', value.afterSession, 0, Number.MAX_SAFE_INTEGER) ??
    checkText('fingerprint', value.fingerprint, 0, 256) ??
    (value.exitCode === undefined
      ? undefined
      : checkInteger('exit_code', value.exitCode, 0, Number.MAX_SAFE_INTEGER))
  )
}

export function checkSettleFields(value: Settle): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkText('note', value.note, 0, 256) ??
    (value.result === undefined ? undefined : checkData('result', value.result, 16_384)) ??
    checkInteger('token', value.token, 0, Number.MAX_SAFE_INTEGER) ??
    checkInteger('ttl_ms', value.ttlMs, 0, 2_678_400_000)
  )
}

export function checkRunScheduleFields(value: RunSchedule): Refused | undefined {
  return (
    checkRequestIdFields(value) ??
    checkText('name', value.name, 1, 512) ??
    checkInteger('due_ms', value.dueMs, 0, Number.MAX_SAFE_INTEGER)
  )
}

export function checkForgetScheduleFields(value: ForgetSchedule): Refused | undefined {
  return checkRequestIdFields(value) ?? checkText('name', value.name, 1, 512)
}

/** The feature level that introduced each. */
export const COMMAND_LEVELS: Readonly<Record<Command['op'], number>> = {
  unknown: 1,
  openSession: 1,
  keepAlive: 1,
  closeSession: 1,
  setMemberAddresses: 1,
  forgetMember: 1,
  raiseFeatureLevel: 1,
  registerDisk: 1,
  foundCluster: 1,
  setAccessPolicy: 1,
  endSession: 1,
  setResultQuota: 2,
  keepAliveSessions: 3,
  openAdapter: 3,
  openOperator: 5,
  revokeCertificates: 5,
  advanceSchedules: 8,
  setDeadlines: 8,
  forgetResults: 8,
  acquire: 1,
  release: 1,
  cancel: 1,
  update: 1,
  downgrade: 1,
  forceRelease: 1,
  requestRelease: 1,
  suspend: 1,
  resume: 1,
  swap: 3,
  grantLease: 3,
  acquireAny: 4,
  resize: 4,
  finish: 7,
  settle: 7,
  runSchedule: 8,
  forgetSchedule: 8,
  unknownRequest: 1,
}

/** How many elements the tuple of each has at most, by feature level from 1; 0: that level does not have it. */
export const COMMAND_SIZES: Readonly<Record<number, readonly number[]>> = {
  0: [1],
  1: [6],
  2: [3],
  3: [3],
  4: [4],
  5: [2],
  6: [2],
  7: [3],
  8: [4],
  9: [5, 5, 5, 5, 5, 5, 5, 6],
  10: [4],
  11: [0, 4],
  12: [0, 0, 2],
  13: [0, 0, 5],
  14: [0, 0, 0, 0, 5],
  15: [0, 0, 0, 0, 8],
  16: [0, 0, 0, 0, 0, 0, 0, 3, 4],
  17: [0, 0, 0, 0, 0, 0, 0, 2],
  20: [0, 0, 0, 0, 0, 0, 0, 5],
  64: [19, 19, 19, 19, 19, 19, 20, 21],
  65: [9, 9, 9, 9, 9, 9, 9, 10],
  66: [5],
  67: [7],
  68: [6],
  69: [8],
  70: [8],
  71: [8],
  72: [7],
  73: [0, 0, 7, 7, 8],
  74: [0, 0, 8, 8, 9],
  75: [0, 0, 0, 12],
  76: [0, 0, 0, 8],
  77: [0, 0, 0, 0, 0, 0, 13, 16],
  78: [0, 0, 0, 0, 0, 0, 11],
  79: [0, 0, 0, 0, 0, 0, 0, 6, 7],
  80: [0, 0, 0, 0, 0, 0, 0, 6],
  127: [5],
}

export function hashCommand(hash: number, value: Command): number {
  switch (value.op) {
    case 'acquire':
      return hashAcquire(hash, value)
    case 'release':
      return hashRelease(hash, value)
    case 'cancel':
      return hashNumber(hash, 66)
    case 'update':
      return hashUpdate(hash, value)
    case 'downgrade':
      return hashDowngrade(hash, value)
    case 'forceRelease':
      return hashForceRelease(hash, value)
    case 'requestRelease':
      return hashRequestRelease(hash, value)
    case 'suspend':
      return hashSuspend(hash, value)
    case 'resume':
      return hashResume(hash, value)
    case 'swap':
      return hashSwap(hash, value)
    case 'grantLease':
      return hashGrantLease(hash, value)
    case 'acquireAny':
      return hashAcquireAny(hash, value)
    case 'resize':
      return hashResize(hash, value)
    case 'finish':
      return hashFinish(hash, value)
    case 'settle':
      return hashSettle(hash, value)
    case 'runSchedule':
      return hashRunSchedule(hash, value)
    case 'forgetSchedule':
      return hashForgetSchedule(hash, value)
    case 'unknownRequest':
      return hashNumber(hash, 127)
    default:
      return hash
  }
}

function hashAcquire(hash: number, value: Acquire): number {
  let next = hashNumber(hash, 64)
  next = hashTexts(next, value.names)
  next = value.waitMs === undefined ? hashAbsent(next) : hashNumber(next, value.waitMs)
  next = hashText(next, value.label)
  if (
    value.data === '' &&
    value.mode.kind === 'exclusive' &&
    value.work === undefined &&
    value.offer === undefined &&
    (value.options === DEFAULT_ACQUIRE_OPTIONS ||
      (value.options.owner === '' &&
        !value.options.reentrant &&
        value.options.priority === 0 &&
        !value.options.steal &&
        value.options.upgradeToken === 0 &&
        value.options.lockDelayMs === 0 &&
        value.options.minHoldMs === 0 &&
        value.options.fingerprint === undefined &&
        value.options.traceParent === ''))
  )
    return next
  next = hashText(next, value.data)
  next = hashMode(next, value.mode)
  next = hashText(next, value.options.owner)
  next = hashNumber(next, value.options.reentrant ? 1 : 0)
  next = hashNumber(next, value.options.priority)
  next = hashNumber(next, value.options.steal ? 1 : 0)
  next = hashNumber(next, value.options.upgradeToken)
  next = hashNumber(next, value.options.lockDelayMs)
  next = hashNumber(next, value.options.minHoldMs)
  next =
    value.options.fingerprint === undefined ? hashAbsent(next) : hashText(next, value.options.fingerprint)
  next = hashText(next, value.options.traceParent)
  if (value.work === undefined && value.offer === undefined) return next
  next = value.work === undefined ? hashAbsent(next) : hashWorkRun(next, value.work)
  if (value.offer === undefined) return next
  next = value.offer === undefined ? hashAbsent(next) : hashOffer(next, value.offer)
  return next
}

function hashRelease(hash: number, value: Release): number {
  let next = hashNumber(hash, 65)
  next = hashNumber(next, value.token)
  if (value.successor === 0 && value.cooldownMs === 0 && value.result === undefined && !value.dropsResult)
    return next
  next = hashNumber(next, value.successor)
  next = hashNumber(next, value.cooldownMs)
  next = value.result === undefined ? hashAbsent(next) : hashWorkResult(next, value.result)
  if (!value.dropsResult) return next
  next = hashNumber(next, value.dropsResult ? 1 : 0)
  return next
}

function hashUpdate(hash: number, value: Update): number {
  let next = hashNumber(hash, 67)
  next = hashNumber(next, value.token)
  next = hashText(next, value.data)
  return next
}

function hashDowngrade(hash: number, value: Downgrade): number {
  let next = hashNumber(hash, 68)
  next = hashNumber(next, value.token)
  return next
}

function hashForceRelease(hash: number, value: ForceRelease): number {
  let next = hashNumber(hash, 69)
  next = hashText(next, value.name)
  next = hashText(next, value.note)
  next = hashNumber(next, value.token)
  return next
}

function hashRequestRelease(hash: number, value: RequestRelease): number {
  let next = hashNumber(hash, 70)
  next = hashText(next, value.name)
  next = hashText(next, value.note)
  next = hashNumber(next, value.token)
  return next
}

function hashSuspend(hash: number, value: Suspend): number {
  let next = hashNumber(hash, 71)
  next = hashText(next, value.name)
  next = hashText(next, value.note)
  next = value.forMs === undefined ? hashAbsent(next) : hashNumber(next, value.forMs)
  return next
}

function hashResume(hash: number, value: Resume): number {
  let next = hashNumber(hash, 72)
  next = hashText(next, value.name)
  next = hashText(next, value.note)
  return next
}

function hashSwap(hash: number, value: Swap): number {
  let next = hashNumber(hash, 73)
  next = value.steps.reduce(hashKeyStep, hashNumber(next, value.steps.length))
  next = hashText(next, value.label)
  if (value.notAfter === undefined) return next
  next = value.notAfter === undefined ? hashAbsent(next) : hashNumber(next, value.notAfter)
  return next
}

function hashGrantLease(hash: number, value: GrantLease): number {
  let next = hashNumber(hash, 74)
  next = hashText(next, value.lease)
  next = hashNumber(next, value.ttlMs)
  next = hashText(next, value.label)
  if (value.notAfter === undefined) return next
  next = value.notAfter === undefined ? hashAbsent(next) : hashNumber(next, value.notAfter)
  return next
}

function hashAcquireAny(hash: number, value: AcquireAny): number {
  let next = hashNumber(hash, 75)
  next = hashTexts(next, value.names)
  next = hashNumber(next, value.count)
  next = hashText(next, value.label)
  if (value.owner === '' && value.lockDelayMs === 0 && value.minHoldMs === 0 && value.traceParent === '')
    return next
  next = hashText(next, value.owner)
  next = hashNumber(next, value.lockDelayMs)
  next = hashNumber(next, value.minHoldMs)
  next = hashText(next, value.traceParent)
  return next
}

function hashResize(hash: number, value: Resize): number {
  let next = hashNumber(hash, 76)
  next = hashText(next, value.name)
  next = value.capacity === undefined ? hashAbsent(next) : hashNumber(next, value.capacity)
  next = hashNumber(next, value.unset ? 1 : 0)
  return next
}

function hashFinish(hash: number, value: Finish): number {
  let next = hashNumber(hash, 77)
  next = hashText(next, value.name)
  next = hashNumber(next, value.run)
  next = value.result === undefined ? hashAbsent(next) : hashText(next, value.result)
  next = hashNumber(next, value.notDone ? 1 : 0)
  next = hashNumber(next, value.ttlMs)
  if (
    value.afterSession === 0 &&
    !value.repeatable &&
    value.fingerprint === '' &&
    !value.failed &&
    value.exitCode === undefined &&
    !value.dropsResult
  )
    return next
  next = hashNumber(next, value.afterSession)
  next = hashNumber(next, value.repeatable ? 1 : 0)
  next = hashText(next, value.fingerprint)
  if (!value.failed && value.exitCode === undefined && !value.dropsResult) return next
  next = hashNumber(next, value.failed ? 1 : 0)
  next = value.exitCode === undefined ? hashAbsent(next) : hashNumber(next, value.exitCode)
  next = hashNumber(next, value.dropsResult ? 1 : 0)
  return next
}

function hashSettle(hash: number, value: Settle): number {
  let next = hashNumber(hash, 78)
  next = hashText(next, value.name)
  next = hashText(next, value.note)
  next = value.result === undefined ? hashAbsent(next) : hashText(next, value.result)
  next = hashNumber(next, value.notDone ? 1 : 0)
  next = hashNumber(next, value.token)
  next = hashNumber(next, value.ttlMs)
  return next
}

function hashRunSchedule(hash: number, value: RunSchedule): number {
  let next = hashNumber(hash, 79)
  next = hashText(next, value.name)
  if (value.dueMs === 0) return next
  next = hashNumber(next, value.dueMs)
  return next
}

function hashForgetSchedule(hash: number, value: ForgetSchedule): number {
  let next = hashNumber(hash, 80)
  next = hashText(next, value.name)
  return next
}

function hashMode(hash: number, value: Mode): number {
  switch (value.kind) {
    case 'exclusive':
      return hashNumber(hash, 1)
    case 'shared':
      return hashNumber(hash, 2)
    case 'permits':
      return hashPermitsMode(hash, value)
    case 'member':
      return hashNumber(hash, 4)
  }
}

function hashPermitsMode(hash: number, value: PermitsMode): number {
  let next = hashNumber(hash, 3)
  next = hashNumber(next, value.permits)
  next = hashNumber(next, value.capacity)
  return next
}

function hashWorkRun(hash: number, value: WorkRun): number {
  let next = hash
  next = hashNumber(next, value.run)
  next = hashNumber(next, value.ttlMs)
  next = hashText(next, value.description)
  next = hashNumber(next, value.repeatable ? 1 : 0)
  return next
}

function hashOffer(hash: number, value: Offer): number {
  let next = hash
  next = hashNumber(next, value.run)
  next = hashText(next, value.cron)
  next = hashText(next, value.timeZone)
  next = hashNumber(next, value.everyMs)
  next = hashNumber(next, value.atLeastMs)
  next = hashNumber(next, value.queues ? 1 : 0)
  next = hashNumber(next, value.repeatable ? 1 : 0)
  return next
}

function hashWorkResult(hash: number, value: WorkResult): number {
  let next = hash
  next = hashText(next, value.result)
  next = hashNumber(next, value.resultTtlMs)
  return next
}

function hashKeyStep(hash: number, value: KeyStep): number {
  let next = hash
  next = hashText(next, value.name)
  next = hashText(next, value.key)
  next = hashNumber(next, value.seen)
  next = hashText(next, value.action)
  if (value.value === undefined && !value.isBinary && value.lease === '' && value.ttlMs === undefined)
    return next
  next = value.value === undefined ? hashAbsent(next) : hashText(next, value.value)
  next = hashNumber(next, value.isBinary ? 1 : 0)
  next = hashText(next, value.lease)
  next = value.ttlMs === undefined ? hashAbsent(next) : hashNumber(next, value.ttlMs)
  return next
}

export function textSizeOfCommand(value: Command, sizeOf: (text: string) => number): number {
  switch (value.op) {
    case 'openSession':
      return textSizeOfOpenSession(value, sizeOf)
    case 'setMemberAddresses':
      return textSizeOfSetMemberAddresses(value, sizeOf)
    case 'setAccessPolicy':
      return textSizeOfSetAccessPolicy(value, sizeOf)
    case 'endSession':
      return textSizeOfEndSession(value, sizeOf)
    case 'setResultQuota':
      return textSizeOfSetResultQuota(value, sizeOf)
    case 'openAdapter':
      return textSizeOfOpenAdapter(value, sizeOf)
    case 'openOperator':
      return textSizeOfOpenOperator(value, sizeOf)
    case 'revokeCertificates':
      return textSizeOfRevokeCertificates(value, sizeOf)
    case 'advanceSchedules':
      return textSizeOfAdvanceSchedules(value, sizeOf)
    case 'forgetResults':
      return textSizeOfForgetResults(value, sizeOf)
    case 'acquire':
      return textSizeOfAcquire(value, sizeOf)
    case 'release':
      return textSizeOfRelease(value, sizeOf)
    case 'update':
      return textSizeOfUpdate(value, sizeOf)
    case 'forceRelease':
      return textSizeOfForceRelease(value, sizeOf)
    case 'requestRelease':
      return textSizeOfRequestRelease(value, sizeOf)
    case 'suspend':
      return textSizeOfSuspend(value, sizeOf)
    case 'resume':
      return textSizeOfResume(value, sizeOf)
    case 'swap':
      return textSizeOfSwap(value, sizeOf)
    case 'grantLease':
      return textSizeOfGrantLease(value, sizeOf)
    case 'acquireAny':
      return textSizeOfAcquireAny(value, sizeOf)
    case 'resize':
      return textSizeOfResize(value, sizeOf)
    case 'finish':
      return textSizeOfFinish(value, sizeOf)
    case 'settle':
      return textSizeOfSettle(value, sizeOf)
    case 'runSchedule':
      return textSizeOfRunSchedule(value, sizeOf)
    case 'forgetSchedule':
      return textSizeOfForgetSchedule(value, sizeOf)
    default:
      return 0
  }
}

export function textSizeOfPrincipal(
  value: Pick<Principal, 'name' | 'roles'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + value.roles.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfPolicyRule(
  value: Pick<PolicyRule, 'prefix'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.prefix)
}

export function textSizeOfPolicyRole(
  value: Pick<PolicyRole, 'name' | 'rules'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + value.rules.reduce((sum, each) => sum + textSizeOfPolicyRule(each, sizeOf), 0)
}

export function textSizeOfPolicyUser(
  value: Pick<PolicyUser, 'name' | 'roles'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + value.roles.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfPolicyToken(
  value: Pick<PolicyToken, 'hash' | 'user'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.hash) + sizeOf(value.user)
}

export function textSizeOfPolicy(
  value: Pick<Policy, 'roles' | 'users' | 'tokens'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.roles.reduce((sum, each) => sum + textSizeOfPolicyRole(each, sizeOf), 0) +
    value.users.reduce((sum, each) => sum + textSizeOfPolicyUser(each, sizeOf), 0) +
    value.tokens.reduce((sum, each) => sum + textSizeOfPolicyToken(each, sizeOf), 0)
  )
}

export function textSizeOfResultLimit(
  value: Pick<ResultLimit, 'role'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.role)
}

export function textSizeOfScheduleAdvance(
  value: Pick<ScheduleAdvance, 'name' | 'times'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + value.times.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfAcquireOptions(
  value: Pick<AcquireOptions, 'owner' | 'fingerprint' | 'traceParent'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.owner) +
    (value.fingerprint === undefined ? 0 : sizeOf(value.fingerprint)) +
    sizeOf(value.traceParent)
  )
}

export function textSizeOfWorkRun(
  value: Pick<WorkRun, 'description'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.description)
}

export function textSizeOfOffer(
  value: Pick<Offer, 'cron' | 'timeZone'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.cron) + sizeOf(value.timeZone)
}

export function textSizeOfWorkResult(
  value: Pick<WorkResult, 'result'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.result)
}

export function textSizeOfKeyStep(
  value: Pick<KeyStep, 'name' | 'key' | 'value' | 'lease'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.name) +
    sizeOf(value.key) +
    (value.value === undefined ? 0 : sizeOf(value.value)) +
    sizeOf(value.lease)
  )
}

export function textSizeOfOpenSession(
  value: Pick<OpenSession, 'label' | 'principal'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.label) +
    sizeOf(value.principal.name) +
    value.principal.roles.reduce((sum, each) => sum + sizeOf(each), 0)
  )
}

export function textSizeOfSetMemberAddresses(
  value: Pick<SetMemberAddresses, 'peer' | 'client'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.peer) + sizeOf(value.client)
}

export function textSizeOfSetAccessPolicy(
  value: Pick<SetAccessPolicy, 'policy' | 'by' | 'resultLimits'>,
  sizeOf: (text: string) => number,
): number {
  return (
    textSizeOfPolicy(value.policy, sizeOf) +
    sizeOf(value.by.name) +
    value.by.roles.reduce((sum, each) => sum + sizeOf(each), 0) +
    (value.resultLimits === undefined
      ? 0
      : value.resultLimits.reduce((sum, each) => sum + textSizeOfResultLimit(each, sizeOf), 0))
  )
}

export function textSizeOfEndSession(
  value: Pick<EndSession, 'by'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.by.name) + value.by.roles.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfSetResultQuota(
  value: Pick<SetResultQuota, 'by'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.by.name) + value.by.roles.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfOpenAdapter(
  value: Pick<OpenAdapter, 'label' | 'principal'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.label) +
    sizeOf(value.principal.name) +
    value.principal.roles.reduce((sum, each) => sum + sizeOf(each), 0)
  )
}

export function textSizeOfOpenOperator(
  value: Pick<OpenOperator, 'label' | 'principal'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.label) +
    sizeOf(value.principal.name) +
    value.principal.roles.reduce((sum, each) => sum + sizeOf(each), 0)
  )
}

export function textSizeOfRevokeCertificates(
  value: Pick<RevokeCertificates, 'selector' | 'note' | 'shown' | 'by'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.selector) +
    sizeOf(value.note) +
    value.shown.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.by.name) +
    value.by.roles.reduce((sum, each) => sum + sizeOf(each), 0)
  )
}

export function textSizeOfAdvanceSchedules(
  value: Pick<AdvanceSchedules, 'schedules'>,
  sizeOf: (text: string) => number,
): number {
  return value.schedules.reduce((sum, each) => sum + textSizeOfScheduleAdvance(each, sizeOf), 0)
}

export function textSizeOfForgetResults(
  value: Pick<ForgetResults, 'keys' | 'by'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.keys.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.by.name) +
    value.by.roles.reduce((sum, each) => sum + sizeOf(each), 0)
  )
}

export function textSizeOfAcquire(
  value: Pick<Acquire, 'names' | 'label' | 'data' | 'options' | 'work' | 'offer'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.names.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.label) +
    sizeOf(value.data) +
    sizeOf(value.options.owner) +
    (value.options.fingerprint === undefined ? 0 : sizeOf(value.options.fingerprint)) +
    sizeOf(value.options.traceParent) +
    (value.work === undefined ? 0 : textSizeOfWorkRun(value.work, sizeOf)) +
    (value.offer === undefined ? 0 : textSizeOfOffer(value.offer, sizeOf))
  )
}

export function textSizeOfRelease(value: Pick<Release, 'result'>, sizeOf: (text: string) => number): number {
  return value.result === undefined ? 0 : textSizeOfWorkResult(value.result, sizeOf)
}

export function textSizeOfUpdate(value: Pick<Update, 'data'>, sizeOf: (text: string) => number): number {
  return sizeOf(value.data)
}

export function textSizeOfForceRelease(
  value: Pick<ForceRelease, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfRequestRelease(
  value: Pick<RequestRelease, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfSuspend(
  value: Pick<Suspend, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfResume(
  value: Pick<Resume, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfSwap(
  value: Pick<Swap, 'steps' | 'label'>,
  sizeOf: (text: string) => number,
): number {
  return value.steps.reduce((sum, each) => sum + textSizeOfKeyStep(each, sizeOf), 0) + sizeOf(value.label)
}

export function textSizeOfGrantLease(
  value: Pick<GrantLease, 'lease' | 'label'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.lease) + sizeOf(value.label)
}

export function textSizeOfAcquireAny(
  value: Pick<AcquireAny, 'names' | 'label' | 'owner' | 'traceParent'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.names.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.label) +
    sizeOf(value.owner) +
    sizeOf(value.traceParent)
  )
}

export function textSizeOfResize(value: Pick<Resize, 'name'>, sizeOf: (text: string) => number): number {
  return sizeOf(value.name)
}

export function textSizeOfFinish(
  value: Pick<Finish, 'name' | 'result' | 'fingerprint'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.name) + (value.result === undefined ? 0 : sizeOf(value.result)) + sizeOf(value.fingerprint)
  )
}

export function textSizeOfSettle(
  value: Pick<Settle, 'name' | 'note' | 'result'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note) + (value.result === undefined ? 0 : sizeOf(value.result))
}

export function textSizeOfRunSchedule(
  value: Pick<RunSchedule, 'name'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name)
}

export function textSizeOfForgetSchedule(
  value: Pick<ForgetSchedule, 'name'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name)
}
