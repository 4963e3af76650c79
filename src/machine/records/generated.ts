// Written by `npm run generate` from definitions.ts. Do not edit.

import type { CommandReply, Notice } from '../commands/command.js'
import {
  type AcquireOptions,
  type Mode,
  type Offer,
  type Policy,
  type Principal,
  type ResultLimit,
  type WorkRun,
  DEFAULT_ACQUIRE_OPTIONS,
  DEFAULT_MODE,
  readMode,
  writeMode,
  readOffer,
  writeOffer,
  textSizeOfOffer,
  readPolicy,
  writePolicy,
  textSizeOfPolicy,
  DEFAULT_PRINCIPAL,
  readResultLimit,
  writeResultLimit,
  textSizeOfResultLimit,
  readWorkRun,
  writeWorkRun,
  textSizeOfWorkRun,
} from '../commands/generated.js'
import { isNumbers, isTexts, readList } from '../../protocol/schema/readers.js'

/** An eviction in progress: every holder of the name with a token up to `upTo` loses it. */
export interface Eviction {
  readonly kind: 'steal' | 'forceRelease'
  readonly name: string
  readonly upTo: number
  /** The session that requested the eviction. */
  readonly session: number
  readonly note: string
}

/** One instant, in both wall-clock time and cluster time. */
export interface Moment {
  readonly wallMs: number
  readonly at: number
  /** The true time may be this much later than `wallMs`, because no majority of clocks agreed. */
  readonly doubtMs: number
}

/** A deadline in a checkpoint. */
export interface RecordedDeadline {
  /** The cluster time, in milliseconds. */
  readonly at: number
}

export interface IndexedGrant {
  readonly index: number
  readonly token: number
}

/** The extra fields of a claim that is a Redis or etcd key. The key's value is the claim's data. */
export interface KeyFields {
  /** The queue key, or '' for the raw key, as in `KeyStep`. */
  readonly key: string
  readonly createRevision: number
  /** The revision of the last put. */
  readonly modRevision: number
  /** The number of puts. */
  readonly version: number
  readonly isBinary: boolean
}

/** A member's addresses. */
export interface MemberAddresses {
  readonly id: number
  /** The host:port for other nodes. */
  readonly peer: string
  /** The host:port for clients. */
  readonly client: string
}

/** The id of a node's disk. */
export interface RegisteredDisk {
  readonly node: number
  readonly disk: number
}

/** Something that was done to a name by force, shown to operators. */
export interface Intervention {
  readonly kind: 'steal' | 'forceRelease' | 'suspend' | 'resume' | 'settle'
  readonly name: string
  /** The token of the claim that was ended, or 0 if none was. */
  readonly token: number
  /** The session that intervened. */
  readonly session: number
  readonly note: string
  /** The cluster time of the intervention. */
  readonly at: number
}

/** A revocation of certificates: see `Revocation` in lockkeeper.proto. */
export interface RevokedCertificates {
  readonly selector: string
  readonly note: string
}

/** A cron expression with its zone, or a period. */
export interface OfferedTime {
  readonly cron: string
  readonly timeZone: string
  readonly everyMs: number
  /** Times before this moment never become due. */
  readonly since: Moment
}

export interface CurrentPeriod {
  readonly start: Moment
  readonly lengthMs: number
}

/** A run that is due, and has not begun. */
export interface PendingRun {
  /** The due time, or 0 for a periodic run. */
  readonly dueMs: number
  /** When the run became due, or became pending again. */
  readonly sinceMs: number
  /** Only hosts that offer one of these time keys may begin the run. If empty, all may. */
  readonly times: readonly string[]
  /** When the run is skipped as too late, unless it is held up. 0 means never. */
  readonly untilMs: number
  /** If true, the run waits out an obstacle even if the schedule does not queue late runs. */
  readonly waits: boolean
  readonly isManual: boolean
  readonly isRepeat: boolean
  /** A repeated run waits until this cluster time, in case an outcome arrives late. */
  readonly notBeforeAt: number
  /** What is holding up the run, or ''. */
  readonly obstacle:
    | ''
    | 'suspended'
    | 'running'
    | 'held'
    | 'atLeast'
    | 'oldHost'
    | 'clockSetBack'
    | 'noHost'
    | 'late'
    | 'superseded'
    | 'missed'
    | 'dropped'
    | 'restored'
    | 'lost'
    | 'released'
    | 'forced'
    | 'givenBack'
  readonly heldUpSinceMs: number
  /** If true, this repeat waits until `atLeastMs` after the lost run's start. */
  readonly awaitsAtLeast: boolean
  /** True if, when the schedule last had hosts, none of them offered this time. */
  readonly wasReplaced: boolean
  /** A late run waits until this cluster time for the current run to end. */
  readonly awaitsRunUntilAt: number
}

/** Reserves the pending run, until `untilAt`, for the offer that was told to ask again. */
export interface RunReservation {
  readonly claim: number
  readonly untilAt: number
}

/** The most recently started run. */
export interface BegunRun {
  /** The id of the run's claim, or 0 once the run has ended. */
  readonly claim: number
  readonly run: number
  readonly token: number
  readonly host: string
  readonly user: string
  readonly start: Moment
  /** The key of the expression or period that the run's host offers. */
  readonly time: string
  readonly everyMs: number
  readonly repeatable: boolean
  /** The pending run that was started, unless the host schedules itself. */
  readonly pending: PendingRun | undefined
}

/** A run that has ended, or was skipped. */
export interface EndedRun {
  readonly outcome: 'skipped' | 'succeeded' | 'failed' | 'interrupted'
  readonly reason:
    | ''
    | 'suspended'
    | 'running'
    | 'held'
    | 'atLeast'
    | 'oldHost'
    | 'clockSetBack'
    | 'noHost'
    | 'late'
    | 'superseded'
    | 'missed'
    | 'dropped'
    | 'restored'
    | 'lost'
    | 'released'
    | 'forced'
    | 'givenBack'
  readonly dueMs: number
  /** Unless this is 0, the entry covers all times from here to `dueMs`. */
  readonly firstDueMs: number
  readonly isManual: boolean
  /** The run id with which the outcome can still be recorded, or 0 if it cannot. */
  readonly run: number
  readonly token: number
  readonly host: string
  readonly user: string
  readonly startMs: number
  readonly endMs: number
  readonly message: string
  readonly exitCode: number | undefined
}

/** A report that has not been delivered to any host yet. */
export interface OwedReport {
  readonly about: 'skipped' | 'interrupted' | 'heldUp'
  readonly reason:
    | ''
    | 'suspended'
    | 'running'
    | 'held'
    | 'atLeast'
    | 'oldHost'
    | 'clockSetBack'
    | 'noHost'
    | 'late'
    | 'superseded'
    | 'missed'
    | 'dropped'
    | 'restored'
    | 'lost'
    | 'released'
    | 'forced'
    | 'givenBack'
  readonly dueMs: number
  readonly notBeforeAt: number
}

/** The machine's counters, and work carried over to the next entry. Every checkpoint has one. */
export interface SummaryRecord {
  readonly kind: 'summary'
  /** The format version of all records. */
  readonly format: number
  /** The feature level. */
  readonly level: number
  /** The cluster time. */
  readonly at: number
  readonly digest: number
  readonly nextSession: number
  readonly nextClaim: number
  readonly nextToken: number
  readonly revision: number
  /** `Founding` explains this field and `awaitedAfter`. */
  readonly foundingId: number
  readonly awaitedAfter: number
  /** The claim ids in the group that `GrantQueue` is examining. */
  readonly currentGroup: readonly number[]
  /** The claim ids in the group that `GrantQueue` is filling. */
  readonly newestGroup: readonly number[]
  readonly evictions: readonly Eviction[]
  /** The last name rechecked so far after a policy change. */
  readonly recheckedUpTo: string | undefined
  /** The quota that an operator has set, or 0 for the default. */
  readonly resultQuotaBytes: number
  /** The unpaid cost of past deadlock searches: see `Deadlocks.debt`. */
  readonly searchDebt: number
  /** The leader's last setting. */
  readonly wallClock: Moment | undefined
  readonly wallClockTerm: number
}

export interface SessionRecord {
  readonly kind: 'session'
  readonly id: number
  readonly key: number
  readonly ttlMs: number
  readonly label: string
  readonly openedAt: number
  readonly expiry: RecordedDeadline
  readonly losses: readonly Notice[]
  /** How it ended, or '' until its end is reported. */
  readonly ended: '' | 'expired' | 'closed'
  /** The purpose: see `Session`. */
  readonly use: 'client' | 'adapter' | 'lease' | 'key' | 'operator'
  /** The lease id if the session is a lease, and otherwise ''. */
  readonly lease: string
  /** The cluster time of a steady session's last logged renewal. */
  readonly renewedAt: number
  readonly principal: Principal
}

export interface SlotRecord {
  readonly kind: 'slot'
  readonly session: number
  readonly number: number
  readonly seq: number
  readonly hash: number
  readonly reply: CommandReply
  readonly refusedSeq: number
}

export interface ClaimRecord {
  readonly kind: 'claim'
  readonly id: number
  readonly session: number
  readonly slot: number
  readonly seq: number
  readonly names: readonly string[]
  readonly label: string
  readonly holdCount: number
  readonly token: number | undefined
  readonly since: number
  readonly waitLimit: RecordedDeadline | undefined
  readonly data: string
  readonly rank: number
  readonly permitNumbers: readonly number[] | undefined
  readonly mode: Mode
  readonly keyed: KeyFields | undefined
  readonly work: WorkRun | undefined
  readonly hasBegun: boolean
  readonly offer: Offer | undefined
  readonly isRun: boolean
  readonly options: AcquireOptions
}

/** The name is granted to nobody until `untilAt`. */
export interface CooldownRecord {
  readonly kind: 'cooldown'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly name: string
  /** The cluster time at which the record expires. */
  readonly untilAt: number
  /** The user in whose quota this record counts as one name. */
  readonly user: string
  /** True if a scheduled run caused it. It then does not block runs. */
  readonly isOfRun: boolean
}

/** An operator has closed the name: it is granted to nobody. */
export interface SuspensionRecord {
  readonly kind: 'suspension'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly name: string
  /** The cluster time at which the suspension ends, if it is limited. */
  readonly untilAt: number | undefined
  readonly note: string
  /** The label of the operator's session, with its user. */
  readonly by: string
}

/** The result of work that is done once. Later callers get it until `untilAt`. */
export interface StoredResultRecord {
  readonly kind: 'storedResult'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly name: string
  /** The cluster time at which the record expires. */
  readonly untilAt: number
  /** The token of the claim that did the work. */
  readonly token: number
  readonly fingerprint: string
  readonly data: string
  /** The user in whose quota this record counts as one name. */
  readonly user: string
  /** The id of the run that stored the result, or 0 if there is none. */
  readonly run: number
  /** Describes the work. It is kept only while the outcome is unknown. */
  readonly description: string
}

export interface MembersRecord {
  readonly kind: 'members'
  readonly all: readonly MemberAddresses[]
}

export interface DisksRecord {
  readonly kind: 'disks'
  readonly registered: readonly RegisteredDisk[]
}

export interface InterventionsRecord {
  readonly kind: 'interventions'
  readonly all: readonly Intervention[]
}

export interface AccessRecord {
  readonly kind: 'access'
  readonly revision: number
  readonly policy: Policy
  readonly resultLimits: readonly ResultLimit[] | undefined
}

/** A full group of waiters in the `GrantQueue`. */
export interface WaiterGroupRecord {
  readonly kind: 'waiterGroup'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly claims: readonly number[]
}

/** The capacity of a resized semaphore, which overrides the capacity in its claims. */
export interface CapacityRecord {
  readonly kind: 'capacity'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly name: string
  readonly permits: number
}

export interface RevocationsRecord {
  readonly kind: 'revocations'
  readonly revision: number
  readonly all: readonly RevokedCertificates[]
}

export interface ScheduleRecord {
  readonly kind: 'schedule'
  /** An id from the same counter as claim ids. */
  readonly id: number
  readonly name: string
  /** The user who made the first offer. The schedule counts as one name in that user's quota. */
  readonly user: string
  readonly times: readonly OfferedTime[]
  readonly atLeastMs: number
  readonly queues: boolean
  /** No time up to this one becomes due again. */
  readonly lastDueMs: number
  readonly period: CurrentPeriod | undefined
  readonly pending: PendingRun | undefined
  readonly reservation: RunReservation | undefined
  /** If true, the next host that asks begins the run, because the start was already delayed once. */
  readonly isOpenToAll: boolean
  readonly begun: BegunRun | undefined
  /** The history of runs, oldest first. */
  readonly runs: readonly EndedRun[]
  /** The newest undelivered report of each kind. */
  readonly reports: readonly OwedReport[]
  /** True once it has been reported that `lastDueMs` lies in the future. */
  readonly isClockReported: boolean
  /** True if the last finished run failed or was interrupted. */
  readonly hasFailed: boolean
  readonly lastSuccessMs: number
  /** The first time since the last start at which a run was due, or 0 if there is none. */
  readonly owedSinceMs: number
  /** The cluster time at which the schedule last had a host or a run. */
  readonly activeAt: number
  /** The cluster time of a restore. The old cluster may have run earlier times. */
  readonly restoredAt: number | undefined
  /** Keys that keep old hosts from the running and the pending time: see `old-levels/old-hosts.ts`. */
  readonly heldKeys: readonly string[]
  /** A late run that yielded to the repeat of an earlier run, and becomes pending again after it. */
  readonly afterRepeat: PendingRun | undefined
}

/** One part of the machine's state, as it is stored in a checkpoint. */
export type MachineRecord =
  | SummaryRecord
  | SessionRecord
  | SlotRecord
  | ClaimRecord
  | CooldownRecord
  | SuspensionRecord
  | StoredResultRecord
  | MembersRecord
  | DisksRecord
  | InterventionsRecord
  | AccessRecord
  | WaiterGroupRecord
  | CapacityRecord
  | RevocationsRecord
  | ScheduleRecord

export function writeEviction(value: Eviction): unknown[] {
  return [value.kind, value.name, value.upTo, value.session, value.note]
}

export function writeMoment(value: Moment): unknown[] {
  if (value.doubtMs === 0) return [value.wallMs, value.at]
  return [value.wallMs, value.at, value.doubtMs]
}

export function writeRecordedDeadline(value: RecordedDeadline): unknown[] {
  return [value.at]
}

export function writeNotice(value: Notice): unknown[] {
  return [value.kind, value.token, value.note]
}

export function writeIndexedGrant(value: IndexedGrant): unknown[] {
  return [value.index, value.token]
}

export function writeCommandReply(value: CommandReply): unknown[] {
  switch (value.kind) {
    case 'opened':
      return [1, value.session, value.ttlMs]
    case 'renewed':
      return [2, value.ttlMs]
    case 'closed':
      return [3]
    case 'granted':
      return writeGrantedReply(value)
    case 'storedResult':
      return writeStoredResultReply(value)
    case 'queued':
      return [6, value.claim]
    case 'released':
      return [7]
    case 'done':
      return [8, value.count]
    case 'cancelled':
      return [9]
    case 'accepted':
      return [10]
    case 'refused':
      return writeRefusedReply(value)
    case 'renewedEach':
      return [12, value.ttlsMs]
    case 'swapped':
      return [13, value.revision, value.revisions, value.tokens]
    case 'changed':
      return [14]
    case 'grantedAny':
      return [15, value.grants.map(writeIndexedGrant)]
    case 'askAgain':
      return [16, value.claim]
    case 'began':
      return [17, value.claim, value.token, value.dueMs]
    case 'reported':
      return [18, value.about, value.reason, value.dueMs]
    case 'runDue':
      return [19, value.dueMs]
  }
}

function writeGrantedReply(value: Extract<CommandReply, { kind: 'granted' }>): unknown[] {
  if (value.permitNumbers === undefined) return [4, value.claim, value.token]
  return [4, value.claim, value.token, value.permitNumbers]
}

function writeStoredResultReply(value: Extract<CommandReply, { kind: 'storedResult' }>): unknown[] {
  if (value.token === 0 && value.data === '') return [5]
  return [5, value.token, value.data]
}

function writeRefusedReply(value: Extract<CommandReply, { kind: 'refused' }>): unknown[] {
  if (value.limit === undefined) return [11, value.code, value.message]
  return [11, value.code, value.message, value.limit]
}

export function writeKeyFields(value: KeyFields): unknown[] {
  return [value.key, value.createRevision, value.modRevision, value.version, value.isBinary]
}

export function writeMemberAddresses(value: MemberAddresses): unknown[] {
  return [value.id, value.peer, value.client]
}

export function writeRegisteredDisk(value: RegisteredDisk): unknown[] {
  return [value.node, value.disk]
}

export function writeIntervention(value: Intervention): unknown[] {
  return [value.kind, value.name, value.token, value.session, value.note, value.at]
}

export function writeRevokedCertificates(value: RevokedCertificates): unknown[] {
  return [value.selector, value.note]
}

export function writeOfferedTime(value: OfferedTime): unknown[] {
  return [value.cron, value.timeZone, value.everyMs, writeMoment(value.since)]
}

export function writeCurrentPeriod(value: CurrentPeriod): unknown[] {
  return [writeMoment(value.start), value.lengthMs]
}

export function writePendingRun(value: PendingRun): unknown[] {
  if (!value.awaitsAtLeast && !value.wasReplaced && value.awaitsRunUntilAt === 0)
    return [
      value.dueMs,
      value.sinceMs,
      value.times,
      value.untilMs,
      value.waits,
      value.isManual,
      value.isRepeat,
      value.notBeforeAt,
      value.obstacle,
      value.heldUpSinceMs,
    ]
  return [
    value.dueMs,
    value.sinceMs,
    value.times,
    value.untilMs,
    value.waits,
    value.isManual,
    value.isRepeat,
    value.notBeforeAt,
    value.obstacle,
    value.heldUpSinceMs,
    value.awaitsAtLeast,
    value.wasReplaced,
    value.awaitsRunUntilAt,
  ]
}

export function writeRunReservation(value: RunReservation): unknown[] {
  return [value.claim, value.untilAt]
}

export function writeBegunRun(value: BegunRun): unknown[] {
  return [
    value.claim,
    value.run,
    value.token,
    value.host,
    value.user,
    writeMoment(value.start),
    value.time,
    value.everyMs,
    value.repeatable,
    value.pending === undefined ? null : writePendingRun(value.pending),
  ]
}

export function writeEndedRun(value: EndedRun): unknown[] {
  return [
    value.outcome,
    value.reason,
    value.dueMs,
    value.firstDueMs,
    value.isManual,
    value.run,
    value.token,
    value.host,
    value.user,
    value.startMs,
    value.endMs,
    value.message,
    value.exitCode ?? null,
  ]
}

export function writeOwedReport(value: OwedReport): unknown[] {
  return [value.about, value.reason, value.dueMs, value.notBeforeAt]
}

export function writeMachineRecord(value: MachineRecord): unknown[] {
  switch (value.kind) {
    case 'summary':
      return writeSummaryRecord(value)
    case 'session':
      return writeSessionRecord(value)
    case 'slot':
      return writeSlotRecord(value)
    case 'claim':
      return writeClaimRecord(value)
    case 'cooldown':
      return writeCooldownRecord(value)
    case 'suspension':
      return writeSuspensionRecord(value)
    case 'storedResult':
      return writeStoredResultRecord(value)
    case 'members':
      return [8, value.all.map(writeMemberAddresses)]
    case 'disks':
      return [9, value.registered.map(writeRegisteredDisk)]
    case 'interventions':
      return [10, value.all.map(writeIntervention)]
    case 'access':
      return writeAccessRecord(value)
    case 'waiterGroup':
      return [12, value.id, value.claims]
    case 'capacity':
      return [13, value.id, value.name, value.permits]
    case 'revocations':
      return [14, value.revision, value.all.map(writeRevokedCertificates)]
    case 'schedule':
      return writeScheduleRecord(value)
  }
}

function writeSummaryRecord(value: SummaryRecord): unknown[] {
  if (
    value.currentGroup.length === 0 &&
    value.newestGroup.length === 0 &&
    value.evictions.length === 0 &&
    value.recheckedUpTo === undefined &&
    value.resultQuotaBytes === 0 &&
    value.searchDebt === 0 &&
    value.wallClock === undefined &&
    value.wallClockTerm === 0
  )
    return [
      1,
      value.format,
      value.level,
      value.at,
      value.digest,
      value.nextSession,
      value.nextClaim,
      value.nextToken,
      value.revision,
      value.foundingId,
      value.awaitedAfter,
    ]
  if (
    value.resultQuotaBytes === 0 &&
    value.searchDebt === 0 &&
    value.wallClock === undefined &&
    value.wallClockTerm === 0
  )
    return [
      1,
      value.format,
      value.level,
      value.at,
      value.digest,
      value.nextSession,
      value.nextClaim,
      value.nextToken,
      value.revision,
      value.foundingId,
      value.awaitedAfter,
      value.currentGroup,
      value.newestGroup,
      value.evictions.map(writeEviction),
      value.recheckedUpTo ?? null,
    ]
  if (value.searchDebt === 0 && value.wallClock === undefined && value.wallClockTerm === 0)
    return [
      1,
      value.format,
      value.level,
      value.at,
      value.digest,
      value.nextSession,
      value.nextClaim,
      value.nextToken,
      value.revision,
      value.foundingId,
      value.awaitedAfter,
      value.currentGroup,
      value.newestGroup,
      value.evictions.map(writeEviction),
      value.recheckedUpTo ?? null,
      value.resultQuotaBytes,
    ]
  if (value.wallClock === undefined && value.wallClockTerm === 0)
    return [
      1,
      value.format,
      value.level,
      value.at,
      value.digest,
      value.nextSession,
      value.nextClaim,
      value.nextToken,
      value.revision,
      value.foundingId,
      value.awaitedAfter,
      value.currentGroup,
      value.newestGroup,
      value.evictions.map(writeEviction),
      value.recheckedUpTo ?? null,
      value.resultQuotaBytes,
      value.searchDebt,
    ]
  return [
    1,
    value.format,
    value.level,
    value.at,
    value.digest,
    value.nextSession,
    value.nextClaim,
    value.nextToken,
    value.revision,
    value.foundingId,
    value.awaitedAfter,
    value.currentGroup,
    value.newestGroup,
    value.evictions.map(writeEviction),
    value.recheckedUpTo ?? null,
    value.resultQuotaBytes,
    value.searchDebt,
    value.wallClock === undefined ? null : writeMoment(value.wallClock),
    value.wallClockTerm,
  ]
}

function writeSessionRecord(value: SessionRecord): unknown[] {
  if (
    value.losses.length === 0 &&
    value.ended === '' &&
    value.use === 'client' &&
    value.lease === '' &&
    value.renewedAt === 0 &&
    (value.principal === DEFAULT_PRINCIPAL ||
      (value.principal.name === '' && value.principal.roles.length === 0))
  )
    return [
      2,
      value.id,
      value.key,
      value.ttlMs,
      value.label,
      value.openedAt,
      writeRecordedDeadline(value.expiry),
    ]
  if (value.use === 'client' && value.lease === '' && value.renewedAt === 0)
    return [
      2,
      value.id,
      value.key,
      value.ttlMs,
      value.label,
      value.openedAt,
      writeRecordedDeadline(value.expiry),
      value.losses.map(writeNotice),
      value.ended,
      value.principal.name,
      value.principal.roles,
    ]
  if (value.renewedAt === 0)
    return [
      2,
      value.id,
      value.key,
      value.ttlMs,
      value.label,
      value.openedAt,
      writeRecordedDeadline(value.expiry),
      value.losses.map(writeNotice),
      value.ended,
      value.principal.name,
      value.principal.roles,
      value.use,
      value.lease,
    ]
  return [
    2,
    value.id,
    value.key,
    value.ttlMs,
    value.label,
    value.openedAt,
    writeRecordedDeadline(value.expiry),
    value.losses.map(writeNotice),
    value.ended,
    value.principal.name,
    value.principal.roles,
    value.use,
    value.lease,
    value.renewedAt,
  ]
}

function writeSlotRecord(value: SlotRecord): unknown[] {
  if (value.refusedSeq === 0)
    return [3, value.session, value.number, value.seq, value.hash, writeCommandReply(value.reply)]
  return [
    3,
    value.session,
    value.number,
    value.seq,
    value.hash,
    writeCommandReply(value.reply),
    value.refusedSeq,
  ]
}

function writeClaimRecord(value: ClaimRecord): unknown[] {
  if (
    value.data === '' &&
    value.rank === 0 &&
    value.permitNumbers === undefined &&
    value.mode.kind === 'exclusive' &&
    value.keyed === undefined &&
    value.work === undefined &&
    !value.hasBegun &&
    value.offer === undefined &&
    !value.isRun &&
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
      4,
      value.id,
      value.session,
      value.slot,
      value.seq,
      value.names,
      value.label,
      value.holdCount,
      value.token ?? null,
      value.since,
      value.waitLimit === undefined ? null : writeRecordedDeadline(value.waitLimit),
    ]
  if (
    value.keyed === undefined &&
    value.work === undefined &&
    !value.hasBegun &&
    value.offer === undefined &&
    !value.isRun
  )
    return [
      4,
      value.id,
      value.session,
      value.slot,
      value.seq,
      value.names,
      value.label,
      value.holdCount,
      value.token ?? null,
      value.since,
      value.waitLimit === undefined ? null : writeRecordedDeadline(value.waitLimit),
      value.data,
      value.rank,
      value.permitNumbers ?? null,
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
  if (value.work === undefined && !value.hasBegun && value.offer === undefined && !value.isRun)
    return [
      4,
      value.id,
      value.session,
      value.slot,
      value.seq,
      value.names,
      value.label,
      value.holdCount,
      value.token ?? null,
      value.since,
      value.waitLimit === undefined ? null : writeRecordedDeadline(value.waitLimit),
      value.data,
      value.rank,
      value.permitNumbers ?? null,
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
      value.keyed === undefined ? null : writeKeyFields(value.keyed),
    ]
  if (value.offer === undefined && !value.isRun)
    return [
      4,
      value.id,
      value.session,
      value.slot,
      value.seq,
      value.names,
      value.label,
      value.holdCount,
      value.token ?? null,
      value.since,
      value.waitLimit === undefined ? null : writeRecordedDeadline(value.waitLimit),
      value.data,
      value.rank,
      value.permitNumbers ?? null,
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
      value.keyed === undefined ? null : writeKeyFields(value.keyed),
      value.work === undefined ? null : writeWorkRun(value.work),
      value.hasBegun,
    ]
  return [
    4,
    value.id,
    value.session,
    value.slot,
    value.seq,
    value.names,
    value.label,
    value.holdCount,
    value.token ?? null,
    value.since,
    value.waitLimit === undefined ? null : writeRecordedDeadline(value.waitLimit),
    value.data,
    value.rank,
    value.permitNumbers ?? null,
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
    value.keyed === undefined ? null : writeKeyFields(value.keyed),
    value.work === undefined ? null : writeWorkRun(value.work),
    value.hasBegun,
    value.offer === undefined ? null : writeOffer(value.offer),
    value.isRun,
  ]
}

function writeCooldownRecord(value: CooldownRecord): unknown[] {
  if (value.user === '' && !value.isOfRun) return [5, value.id, value.name, value.untilAt]
  if (!value.isOfRun) return [5, value.id, value.name, value.untilAt, value.user]
  return [5, value.id, value.name, value.untilAt, value.user, value.isOfRun]
}

function writeSuspensionRecord(value: SuspensionRecord): unknown[] {
  if (value.by === '') return [6, value.id, value.name, value.untilAt ?? null, value.note]
  return [6, value.id, value.name, value.untilAt ?? null, value.note, value.by]
}

function writeStoredResultRecord(value: StoredResultRecord): unknown[] {
  if (value.user === '' && value.run === 0 && value.description === '')
    return [7, value.id, value.name, value.untilAt, value.token, value.fingerprint, value.data]
  if (value.run === 0 && value.description === '')
    return [7, value.id, value.name, value.untilAt, value.token, value.fingerprint, value.data, value.user]
  return [
    7,
    value.id,
    value.name,
    value.untilAt,
    value.token,
    value.fingerprint,
    value.data,
    value.user,
    value.run,
    value.description,
  ]
}

function writeAccessRecord(value: AccessRecord): unknown[] {
  if (value.resultLimits === undefined) return [11, value.revision, writePolicy(value.policy)]
  return [
    11,
    value.revision,
    writePolicy(value.policy),
    value.resultLimits === undefined ? null : value.resultLimits.map(writeResultLimit),
  ]
}

function writeScheduleRecord(value: ScheduleRecord): unknown[] {
  if (value.afterRepeat === undefined)
    return [
      15,
      value.id,
      value.name,
      value.user,
      value.times.map(writeOfferedTime),
      value.atLeastMs,
      value.queues,
      value.lastDueMs,
      value.period === undefined ? null : writeCurrentPeriod(value.period),
      value.pending === undefined ? null : writePendingRun(value.pending),
      value.reservation === undefined ? null : writeRunReservation(value.reservation),
      value.isOpenToAll,
      value.begun === undefined ? null : writeBegunRun(value.begun),
      value.runs.map(writeEndedRun),
      value.reports.map(writeOwedReport),
      value.isClockReported,
      value.hasFailed,
      value.lastSuccessMs,
      value.owedSinceMs,
      value.activeAt,
      value.restoredAt ?? null,
      value.heldKeys,
    ]
  return [
    15,
    value.id,
    value.name,
    value.user,
    value.times.map(writeOfferedTime),
    value.atLeastMs,
    value.queues,
    value.lastDueMs,
    value.period === undefined ? null : writeCurrentPeriod(value.period),
    value.pending === undefined ? null : writePendingRun(value.pending),
    value.reservation === undefined ? null : writeRunReservation(value.reservation),
    value.isOpenToAll,
    value.begun === undefined ? null : writeBegunRun(value.begun),
    value.runs.map(writeEndedRun),
    value.reports.map(writeOwedReport),
    value.isClockReported,
    value.hasFailed,
    value.lastSuccessMs,
    value.owedSinceMs,
    value.activeAt,
    value.restoredAt ?? null,
    value.heldKeys,
    value.afterRepeat === undefined ? null : writePendingRun(value.afterRepeat),
  ]
}

export function readEviction(tuple: unknown): Eviction | undefined {
  if (!Array.isArray(tuple)) return undefined
  const kind = tuple[0]
  const name = tuple[1]
  const upTo = tuple[2]
  const session = tuple[3]
  const note = tuple[4]
  if (
    tuple.length !== 5 ||
    (kind !== 'steal' && kind !== 'forceRelease') ||
    typeof name !== 'string' ||
    typeof upTo !== 'number' ||
    typeof session !== 'number' ||
    typeof note !== 'string'
  )
    return undefined
  return { kind, name, upTo, session, note }
}

export function readMoment(tuple: unknown): Moment | undefined {
  if (!Array.isArray(tuple)) return undefined
  const wallMs = tuple[0]
  const at = tuple[1]
  if (typeof wallMs !== 'number' || typeof at !== 'number') return undefined
  if (tuple.length === 2) return { wallMs, at, doubtMs: 0 }
  const doubtMs = tuple[2]
  if (tuple.length !== 3 || typeof doubtMs !== 'number') return undefined
  return { wallMs, at, doubtMs }
}

export function readRecordedDeadline(tuple: unknown): RecordedDeadline | undefined {
  if (!Array.isArray(tuple)) return undefined
  const at = tuple[0]
  if (tuple.length !== 1 || typeof at !== 'number') return undefined
  return { at }
}

export function readNotice(tuple: unknown): Notice | undefined {
  if (!Array.isArray(tuple)) return undefined
  const kind = tuple[0]
  const token = tuple[1]
  const note = tuple[2]
  if (
    tuple.length !== 3 ||
    (kind !== 'lost' && kind !== 'releaseRequested') ||
    typeof token !== 'number' ||
    typeof note !== 'string'
  )
    return undefined
  return { kind, token, note }
}

export function readIndexedGrant(tuple: unknown): IndexedGrant | undefined {
  if (!Array.isArray(tuple)) return undefined
  const index = tuple[0]
  const token = tuple[1]
  if (tuple.length !== 2 || typeof index !== 'number' || typeof token !== 'number') return undefined
  return { index, token }
}

export function readCommandReply(tuple: unknown): CommandReply | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readOpenedReply(tuple)
    case 2:
      return readRenewedReply(tuple)
    case 3:
      return readClosedReply(tuple)
    case 4:
      return readGrantedReply(tuple)
    case 5:
      return readStoredResultReply(tuple)
    case 6:
      return readQueuedReply(tuple)
    case 7:
      return readReleasedReply(tuple)
    case 8:
      return readDoneReply(tuple)
    case 9:
      return readCancelledReply(tuple)
    case 10:
      return readAcceptedReply(tuple)
    case 11:
      return readRefusedReply(tuple)
    case 12:
      return readRenewedEachReply(tuple)
    case 13:
      return readSwappedReply(tuple)
    case 14:
      return readChangedReply(tuple)
    case 15:
      return readGrantedAnyReply(tuple)
    case 16:
      return readAskAgainReply(tuple)
    case 17:
      return readBeganReply(tuple)
    case 18:
      return readReportedReply(tuple)
    case 19:
      return readRunDueReply(tuple)
    default:
      return undefined
  }
}

function readOpenedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'opened' }> | undefined {
  const session = tuple[1]
  const ttlMs = tuple[2]
  if (tuple.length !== 3 || typeof session !== 'number' || typeof ttlMs !== 'number') return undefined
  return { kind: 'opened', session, ttlMs }
}

function readRenewedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'renewed' }> | undefined {
  const ttlMs = tuple[1]
  if (tuple.length !== 2 || typeof ttlMs !== 'number') return undefined
  return { kind: 'renewed', ttlMs }
}

function readClosedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'closed' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'closed' }
}

function readGrantedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'granted' }> | undefined {
  const claim = tuple[1]
  const token = tuple[2]
  if (typeof claim !== 'number' || typeof token !== 'number') return undefined
  if (tuple.length === 3) return { kind: 'granted', claim, token }
  const permitNumbers = tuple[3]
  if (tuple.length !== 4 || !isNumbers(permitNumbers)) return undefined
  return { kind: 'granted', claim, token, permitNumbers }
}

function readStoredResultReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'storedResult' }> | undefined {
  if (tuple.length === 1) return { kind: 'storedResult', token: 0, data: '' }
  const token = tuple[1]
  const data = tuple[2]
  if (tuple.length !== 3 || typeof token !== 'number' || typeof data !== 'string') return undefined
  return { kind: 'storedResult', token, data }
}

function readQueuedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'queued' }> | undefined {
  const claim = tuple[1]
  if (tuple.length !== 2 || typeof claim !== 'number') return undefined
  return { kind: 'queued', claim }
}

function readReleasedReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'released' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'released' }
}

function readDoneReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'done' }> | undefined {
  const count = tuple[1]
  if (tuple.length !== 2 || typeof count !== 'number') return undefined
  return { kind: 'done', count }
}

function readCancelledReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'cancelled' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'cancelled' }
}

function readAcceptedReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'accepted' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'accepted' }
}

function readRefusedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'refused' }> | undefined {
  const code = tuple[1]
  const message = tuple[2]
  if (
    (code !== 'TIMEOUT' &&
      code !== 'CANCELLED' &&
      code !== 'NOT_HELD' &&
      code !== 'SESSION_EXPIRED' &&
      code !== 'SESSION_UNKNOWN' &&
      code !== 'SESSION_FOREIGN' &&
      code !== 'STALE_REQUEST' &&
      code !== 'LIMIT' &&
      code !== 'INVALID' &&
      code !== 'CONFLICT' &&
      code !== 'DEADLOCK' &&
      code !== 'BUSY' &&
      code !== 'UNSUPPORTED' &&
      code !== 'PERMISSION_DENIED') ||
    typeof message !== 'string'
  )
    return undefined
  if (tuple.length === 3) return { kind: 'refused', code, message }
  const limit = tuple[3]
  if (tuple.length !== 4 || typeof limit !== 'number') return undefined
  return { kind: 'refused', code, message, limit }
}

function readRenewedEachReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'renewedEach' }> | undefined {
  const ttlsMs = tuple[1]
  if (tuple.length !== 2 || !isNumbers(ttlsMs)) return undefined
  return { kind: 'renewedEach', ttlsMs }
}

function readSwappedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'swapped' }> | undefined {
  const revision = tuple[1]
  const revisions = tuple[2]
  const tokens = tuple[3]
  if (tuple.length !== 4 || typeof revision !== 'number' || !isNumbers(revisions) || !isNumbers(tokens))
    return undefined
  return { kind: 'swapped', revision, revisions, tokens }
}

function readChangedReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'changed' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'changed' }
}

function readGrantedAnyReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'grantedAny' }> | undefined {
  const grants = readList(tuple[1], readIndexedGrant)
  if (tuple.length !== 2 || grants === undefined) return undefined
  return { kind: 'grantedAny', grants }
}

function readAskAgainReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'askAgain' }> | undefined {
  const claim = tuple[1]
  if (tuple.length !== 2 || typeof claim !== 'number') return undefined
  return { kind: 'askAgain', claim }
}

function readBeganReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'began' }> | undefined {
  const claim = tuple[1]
  const token = tuple[2]
  const dueMs = tuple[3]
  if (
    tuple.length !== 4 ||
    typeof claim !== 'number' ||
    typeof token !== 'number' ||
    typeof dueMs !== 'number'
  )
    return undefined
  return { kind: 'began', claim, token, dueMs }
}

function readReportedReply(
  tuple: readonly unknown[],
): Extract<CommandReply, { kind: 'reported' }> | undefined {
  const about = tuple[1]
  const reason = tuple[2]
  const dueMs = tuple[3]
  if (
    tuple.length !== 4 ||
    (about !== 'skipped' && about !== 'interrupted' && about !== 'heldUp') ||
    (reason !== '' &&
      reason !== 'suspended' &&
      reason !== 'running' &&
      reason !== 'held' &&
      reason !== 'atLeast' &&
      reason !== 'oldHost' &&
      reason !== 'clockSetBack' &&
      reason !== 'noHost' &&
      reason !== 'late' &&
      reason !== 'superseded' &&
      reason !== 'missed' &&
      reason !== 'dropped' &&
      reason !== 'restored' &&
      reason !== 'lost' &&
      reason !== 'released' &&
      reason !== 'forced' &&
      reason !== 'givenBack') ||
    typeof dueMs !== 'number'
  )
    return undefined
  return { kind: 'reported', about, reason, dueMs }
}

function readRunDueReply(tuple: readonly unknown[]): Extract<CommandReply, { kind: 'runDue' }> | undefined {
  const dueMs = tuple[1]
  if (tuple.length !== 2 || typeof dueMs !== 'number') return undefined
  return { kind: 'runDue', dueMs }
}

export function readKeyFields(tuple: unknown): KeyFields | undefined {
  if (!Array.isArray(tuple)) return undefined
  const key = tuple[0]
  const createRevision = tuple[1]
  const modRevision = tuple[2]
  const version = tuple[3]
  const isBinary = tuple[4]
  if (
    tuple.length !== 5 ||
    typeof key !== 'string' ||
    typeof createRevision !== 'number' ||
    typeof modRevision !== 'number' ||
    typeof version !== 'number' ||
    typeof isBinary !== 'boolean'
  )
    return undefined
  return { key, createRevision, modRevision, version, isBinary }
}

export function readMemberAddresses(tuple: unknown): MemberAddresses | undefined {
  if (!Array.isArray(tuple)) return undefined
  const id = tuple[0]
  const peer = tuple[1]
  const client = tuple[2]
  if (tuple.length !== 3 || typeof id !== 'number' || typeof peer !== 'string' || typeof client !== 'string')
    return undefined
  return { id, peer, client }
}

export function readRegisteredDisk(tuple: unknown): RegisteredDisk | undefined {
  if (!Array.isArray(tuple)) return undefined
  const node = tuple[0]
  const disk = tuple[1]
  if (tuple.length !== 2 || typeof node !== 'number' || typeof disk !== 'number') return undefined
  return { node, disk }
}

export function readIntervention(tuple: unknown): Intervention | undefined {
  if (!Array.isArray(tuple)) return undefined
  const kind = tuple[0]
  const name = tuple[1]
  const token = tuple[2]
  const session = tuple[3]
  const note = tuple[4]
  const at = tuple[5]
  if (
    tuple.length !== 6 ||
    (kind !== 'steal' &&
      kind !== 'forceRelease' &&
      kind !== 'suspend' &&
      kind !== 'resume' &&
      kind !== 'settle') ||
    typeof name !== 'string' ||
    typeof token !== 'number' ||
    typeof session !== 'number' ||
    typeof note !== 'string' ||
    typeof at !== 'number'
  )
    return undefined
  return { kind, name, token, session, note, at }
}

export function readRevokedCertificates(tuple: unknown): RevokedCertificates | undefined {
  if (!Array.isArray(tuple)) return undefined
  const selector = tuple[0]
  const note = tuple[1]
  if (tuple.length !== 2 || typeof selector !== 'string' || typeof note !== 'string') return undefined
  return { selector, note }
}

export function readOfferedTime(tuple: unknown): OfferedTime | undefined {
  if (!Array.isArray(tuple)) return undefined
  const cron = tuple[0]
  const timeZone = tuple[1]
  const everyMs = tuple[2]
  const since = readMoment(tuple[3])
  if (
    tuple.length !== 4 ||
    typeof cron !== 'string' ||
    typeof timeZone !== 'string' ||
    typeof everyMs !== 'number' ||
    since === undefined
  )
    return undefined
  return { cron, timeZone, everyMs, since }
}

export function readCurrentPeriod(tuple: unknown): CurrentPeriod | undefined {
  if (!Array.isArray(tuple)) return undefined
  const start = readMoment(tuple[0])
  const lengthMs = tuple[1]
  if (tuple.length !== 2 || start === undefined || typeof lengthMs !== 'number') return undefined
  return { start, lengthMs }
}

export function readPendingRun(tuple: unknown): PendingRun | undefined {
  if (!Array.isArray(tuple)) return undefined
  const dueMs = tuple[0]
  const sinceMs = tuple[1]
  const times = tuple[2]
  const untilMs = tuple[3]
  const waits = tuple[4]
  const isManual = tuple[5]
  const isRepeat = tuple[6]
  const notBeforeAt = tuple[7]
  const obstacle = tuple[8]
  const heldUpSinceMs = tuple[9]
  if (
    typeof dueMs !== 'number' ||
    typeof sinceMs !== 'number' ||
    !isTexts(times) ||
    typeof untilMs !== 'number' ||
    typeof waits !== 'boolean' ||
    typeof isManual !== 'boolean' ||
    typeof isRepeat !== 'boolean' ||
    typeof notBeforeAt !== 'number' ||
    (obstacle !== '' &&
      obstacle !== 'suspended' &&
      obstacle !== 'running' &&
      obstacle !== 'held' &&
      obstacle !== 'atLeast' &&
      obstacle !== 'oldHost' &&
      obstacle !== 'clockSetBack' &&
      obstacle !== 'noHost' &&
      obstacle !== 'late' &&
      obstacle !== 'superseded' &&
      obstacle !== 'missed' &&
      obstacle !== 'dropped' &&
      obstacle !== 'restored' &&
      obstacle !== 'lost' &&
      obstacle !== 'released' &&
      obstacle !== 'forced' &&
      obstacle !== 'givenBack') ||
    typeof heldUpSinceMs !== 'number'
  )
    return undefined
  if (tuple.length === 10)
    return {
      dueMs,
      sinceMs,
      times,
      untilMs,
      waits,
      isManual,
      isRepeat,
      notBeforeAt,
      obstacle,
      heldUpSinceMs,
      awaitsAtLeast: false,
      wasReplaced: false,
      awaitsRunUntilAt: 0,
    }
  const awaitsAtLeast = tuple[10]
  const wasReplaced = tuple[11]
  const awaitsRunUntilAt = tuple[12]
  if (
    tuple.length !== 13 ||
    typeof awaitsAtLeast !== 'boolean' ||
    typeof wasReplaced !== 'boolean' ||
    typeof awaitsRunUntilAt !== 'number'
  )
    return undefined
  return {
    dueMs,
    sinceMs,
    times,
    untilMs,
    waits,
    isManual,
    isRepeat,
    notBeforeAt,
    obstacle,
    heldUpSinceMs,
    awaitsAtLeast,
    wasReplaced,
    awaitsRunUntilAt,
  }
}

export function readRunReservation(tuple: unknown): RunReservation | undefined {
  if (!Array.isArray(tuple)) return undefined
  const claim = tuple[0]
  const untilAt = tuple[1]
  if (tuple.length !== 2 || typeof claim !== 'number' || typeof untilAt !== 'number') return undefined
  return { claim, untilAt }
}

export function readBegunRun(tuple: unknown): BegunRun | undefined {
  if (!Array.isArray(tuple)) return undefined
  const claim = tuple[0]
  const run = tuple[1]
  const token = tuple[2]
  const host = tuple[3]
  const user = tuple[4]
  const start = readMoment(tuple[5])
  const time = tuple[6]
  const everyMs = tuple[7]
  const repeatable = tuple[8]
  const pending = tuple[9] === null ? undefined : readPendingRun(tuple[9])
  if (
    tuple.length !== 10 ||
    typeof claim !== 'number' ||
    typeof run !== 'number' ||
    typeof token !== 'number' ||
    typeof host !== 'string' ||
    typeof user !== 'string' ||
    start === undefined ||
    typeof time !== 'string' ||
    typeof everyMs !== 'number' ||
    typeof repeatable !== 'boolean' ||
    (pending === undefined && tuple[9] !== null)
  )
    return undefined
  return { claim, run, token, host, user, start, time, everyMs, repeatable, pending }
}

export function readEndedRun(tuple: unknown): EndedRun | undefined {
  if (!Array.isArray(tuple)) return undefined
  const outcome = tuple[0]
  const reason = tuple[1]
  const dueMs = tuple[2]
  const firstDueMs = tuple[3]
  const isManual = tuple[4]
  const run = tuple[5]
  const token = tuple[6]
  const host = tuple[7]
  const user = tuple[8]
  const startMs = tuple[9]
  const endMs = tuple[10]
  const message = tuple[11]
  const exitCode = tuple[12]
  if (
    tuple.length !== 13 ||
    (outcome !== 'skipped' && outcome !== 'succeeded' && outcome !== 'failed' && outcome !== 'interrupted') ||
    (reason !== '' &&
      reason !== 'suspended' &&
      reason !== 'running' &&
      reason !== 'held' &&
      reason !== 'atLeast' &&
      reason !== 'oldHost' &&
      reason !== 'clockSetBack' &&
      reason !== 'noHost' &&
      reason !== 'late' &&
      reason !== 'superseded' &&
      reason !== 'missed' &&
      reason !== 'dropped' &&
      reason !== 'restored' &&
      reason !== 'lost' &&
      reason !== 'released' &&
      reason !== 'forced' &&
      reason !== 'givenBack') ||
    typeof dueMs !== 'number' ||
    typeof firstDueMs !== 'number' ||
    typeof isManual !== 'boolean' ||
    typeof run !== 'number' ||
    typeof token !== 'number' ||
    typeof host !== 'string' ||
    typeof user !== 'string' ||
    typeof startMs !== 'number' ||
    typeof endMs !== 'number' ||
    typeof message !== 'string' ||
    (exitCode !== null && typeof exitCode !== 'number')
  )
    return undefined
  return {
    outcome,
    reason,
    dueMs,
    firstDueMs,
    isManual,
    run,
    token,
    host,
    user,
    startMs,
    endMs,
    message,
    exitCode: exitCode ?? undefined,
  }
}

export function readOwedReport(tuple: unknown): OwedReport | undefined {
  if (!Array.isArray(tuple)) return undefined
  const about = tuple[0]
  const reason = tuple[1]
  const dueMs = tuple[2]
  const notBeforeAt = tuple[3]
  if (
    tuple.length !== 4 ||
    (about !== 'skipped' && about !== 'interrupted' && about !== 'heldUp') ||
    (reason !== '' &&
      reason !== 'suspended' &&
      reason !== 'running' &&
      reason !== 'held' &&
      reason !== 'atLeast' &&
      reason !== 'oldHost' &&
      reason !== 'clockSetBack' &&
      reason !== 'noHost' &&
      reason !== 'late' &&
      reason !== 'superseded' &&
      reason !== 'missed' &&
      reason !== 'dropped' &&
      reason !== 'restored' &&
      reason !== 'lost' &&
      reason !== 'released' &&
      reason !== 'forced' &&
      reason !== 'givenBack') ||
    typeof dueMs !== 'number' ||
    typeof notBeforeAt !== 'number'
  )
    return undefined
  return { about, reason, dueMs, notBeforeAt }
}

export function readMachineRecord(tuple: unknown): MachineRecord | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readSummaryRecord(tuple)
    case 2:
      return readSessionRecord(tuple)
    case 3:
      return readSlotRecord(tuple)
    case 4:
      return readClaimRecord(tuple)
    case 5:
      return readCooldownRecord(tuple)
    case 6:
      return readSuspensionRecord(tuple)
    case 7:
      return readStoredResultRecord(tuple)
    case 8:
      return readMembersRecord(tuple)
    case 9:
      return readDisksRecord(tuple)
    case 10:
      return readInterventionsRecord(tuple)
    case 11:
      return readAccessRecord(tuple)
    case 12:
      return readWaiterGroupRecord(tuple)
    case 13:
      return readCapacityRecord(tuple)
    case 14:
      return readRevocationsRecord(tuple)
    case 15:
      return readScheduleRecord(tuple)
    default:
      return undefined
  }
}

function readSummaryRecord(tuple: readonly unknown[]): SummaryRecord | undefined {
  const format = tuple[1]
  const level = tuple[2]
  const at = tuple[3]
  const digest = tuple[4]
  const nextSession = tuple[5]
  const nextClaim = tuple[6]
  const nextToken = tuple[7]
  const revision = tuple[8]
  const foundingId = tuple[9]
  const awaitedAfter = tuple[10]
  if (
    typeof format !== 'number' ||
    typeof level !== 'number' ||
    typeof at !== 'number' ||
    typeof digest !== 'number' ||
    typeof nextSession !== 'number' ||
    typeof nextClaim !== 'number' ||
    typeof nextToken !== 'number' ||
    typeof revision !== 'number' ||
    typeof foundingId !== 'number' ||
    typeof awaitedAfter !== 'number'
  )
    return undefined
  if (tuple.length === 11)
    return {
      kind: 'summary',
      format,
      level,
      at,
      digest,
      nextSession,
      nextClaim,
      nextToken,
      revision,
      foundingId,
      awaitedAfter,
      currentGroup: [],
      newestGroup: [],
      evictions: [],
      recheckedUpTo: undefined,
      resultQuotaBytes: 0,
      searchDebt: 0,
      wallClock: undefined,
      wallClockTerm: 0,
    }
  const currentGroup = tuple[11]
  const newestGroup = tuple[12]
  const evictions = readList(tuple[13], readEviction)
  const recheckedUpTo = tuple[14]
  if (
    !isNumbers(currentGroup) ||
    !isNumbers(newestGroup) ||
    evictions === undefined ||
    (recheckedUpTo !== null && typeof recheckedUpTo !== 'string')
  )
    return undefined
  if (tuple.length === 15)
    return {
      kind: 'summary',
      format,
      level,
      at,
      digest,
      nextSession,
      nextClaim,
      nextToken,
      revision,
      foundingId,
      awaitedAfter,
      currentGroup,
      newestGroup,
      evictions,
      recheckedUpTo: recheckedUpTo ?? undefined,
      resultQuotaBytes: 0,
      searchDebt: 0,
      wallClock: undefined,
      wallClockTerm: 0,
    }
  const resultQuotaBytes = tuple[15]
  if (typeof resultQuotaBytes !== 'number') return undefined
  if (tuple.length === 16)
    return {
      kind: 'summary',
      format,
      level,
      at,
      digest,
      nextSession,
      nextClaim,
      nextToken,
      revision,
      foundingId,
      awaitedAfter,
      currentGroup,
      newestGroup,
      evictions,
      recheckedUpTo: recheckedUpTo ?? undefined,
      resultQuotaBytes,
      searchDebt: 0,
      wallClock: undefined,
      wallClockTerm: 0,
    }
  const searchDebt = tuple[16]
  if (typeof searchDebt !== 'number') return undefined
  if (tuple.length === 17)
    return {
      kind: 'summary',
      format,
      level,
      at,
      digest,
      nextSession,
      nextClaim,
      nextToken,
      revision,
      foundingId,
      awaitedAfter,
      currentGroup,
      newestGroup,
      evictions,
      recheckedUpTo: recheckedUpTo ?? undefined,
      resultQuotaBytes,
      searchDebt,
      wallClock: undefined,
      wallClockTerm: 0,
    }
  const wallClock = tuple[17] === null ? undefined : readMoment(tuple[17])
  const wallClockTerm = tuple[18]
  if (
    tuple.length !== 19 ||
    (wallClock === undefined && tuple[17] !== null) ||
    typeof wallClockTerm !== 'number'
  )
    return undefined
  return {
    kind: 'summary',
    format,
    level,
    at,
    digest,
    nextSession,
    nextClaim,
    nextToken,
    revision,
    foundingId,
    awaitedAfter,
    currentGroup,
    newestGroup,
    evictions,
    recheckedUpTo: recheckedUpTo ?? undefined,
    resultQuotaBytes,
    searchDebt,
    wallClock,
    wallClockTerm,
  }
}

function readSessionRecord(tuple: readonly unknown[]): SessionRecord | undefined {
  const id = tuple[1]
  const key = tuple[2]
  const ttlMs = tuple[3]
  const label = tuple[4]
  const openedAt = tuple[5]
  const expiry = readRecordedDeadline(tuple[6])
  if (
    typeof id !== 'number' ||
    typeof key !== 'number' ||
    typeof ttlMs !== 'number' ||
    typeof label !== 'string' ||
    typeof openedAt !== 'number' ||
    expiry === undefined
  )
    return undefined
  if (tuple.length === 7)
    return {
      kind: 'session',
      id,
      key,
      ttlMs,
      label,
      openedAt,
      expiry,
      losses: [],
      ended: '',
      use: 'client',
      lease: '',
      renewedAt: 0,
      principal: DEFAULT_PRINCIPAL,
    }
  const losses = readList(tuple[7], readNotice)
  const ended = tuple[8]
  const name = tuple[9]
  const roles = tuple[10]
  if (
    losses === undefined ||
    (ended !== '' && ended !== 'expired' && ended !== 'closed') ||
    typeof name !== 'string' ||
    !isTexts(roles)
  )
    return undefined
  if (tuple.length === 11)
    return {
      kind: 'session',
      id,
      key,
      ttlMs,
      label,
      openedAt,
      expiry,
      losses,
      ended,
      use: 'client',
      lease: '',
      renewedAt: 0,
      principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
    }
  const use = tuple[11]
  const lease = tuple[12]
  if (
    (use !== 'client' && use !== 'adapter' && use !== 'lease' && use !== 'key' && use !== 'operator') ||
    typeof lease !== 'string'
  )
    return undefined
  if (tuple.length === 13)
    return {
      kind: 'session',
      id,
      key,
      ttlMs,
      label,
      openedAt,
      expiry,
      losses,
      ended,
      use,
      lease,
      renewedAt: 0,
      principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
    }
  const renewedAt = tuple[13]
  if (tuple.length !== 14 || typeof renewedAt !== 'number') return undefined
  return {
    kind: 'session',
    id,
    key,
    ttlMs,
    label,
    openedAt,
    expiry,
    losses,
    ended,
    use,
    lease,
    renewedAt,
    principal: name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles },
  }
}

function readSlotRecord(tuple: readonly unknown[]): SlotRecord | undefined {
  const session = tuple[1]
  const number = tuple[2]
  const seq = tuple[3]
  const hash = tuple[4]
  const reply = readCommandReply(tuple[5])
  if (
    typeof session !== 'number' ||
    typeof number !== 'number' ||
    typeof seq !== 'number' ||
    typeof hash !== 'number' ||
    reply === undefined
  )
    return undefined
  if (tuple.length === 6) return { kind: 'slot', session, number, seq, hash, reply, refusedSeq: 0 }
  const refusedSeq = tuple[6]
  if (tuple.length !== 7 || typeof refusedSeq !== 'number') return undefined
  return { kind: 'slot', session, number, seq, hash, reply, refusedSeq }
}

function readClaimRecord(tuple: readonly unknown[]): ClaimRecord | undefined {
  const id = tuple[1]
  const session = tuple[2]
  const slot = tuple[3]
  const seq = tuple[4]
  const names = tuple[5]
  const label = tuple[6]
  const holdCount = tuple[7]
  const token = tuple[8]
  const since = tuple[9]
  const waitLimit = tuple[10] === null ? undefined : readRecordedDeadline(tuple[10])
  if (
    typeof id !== 'number' ||
    typeof session !== 'number' ||
    typeof slot !== 'number' ||
    typeof seq !== 'number' ||
    !isTexts(names) ||
    typeof label !== 'string' ||
    typeof holdCount !== 'number' ||
    (token !== null && typeof token !== 'number') ||
    typeof since !== 'number' ||
    (waitLimit === undefined && tuple[10] !== null)
  )
    return undefined
  if (tuple.length === 11)
    return {
      kind: 'claim',
      id,
      session,
      slot,
      seq,
      names,
      label,
      holdCount,
      token: token ?? undefined,
      since,
      waitLimit,
      data: '',
      rank: 0,
      permitNumbers: undefined,
      mode: DEFAULT_MODE,
      keyed: undefined,
      work: undefined,
      hasBegun: false,
      offer: undefined,
      isRun: false,
      options: DEFAULT_ACQUIRE_OPTIONS,
    }
  const data = tuple[11]
  const rank = tuple[12]
  const permitNumbers = tuple[13]
  const mode = readMode(tuple[14])
  const owner = tuple[15]
  const reentrant = tuple[16]
  const priority = tuple[17]
  const steal = tuple[18]
  const upgradeToken = tuple[19]
  const lockDelayMs = tuple[20]
  const minHoldMs = tuple[21]
  const fingerprint = tuple[22]
  const traceParent = tuple[23]
  if (
    typeof data !== 'string' ||
    typeof rank !== 'number' ||
    (permitNumbers !== null && !isNumbers(permitNumbers)) ||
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
  if (tuple.length === 24)
    return {
      kind: 'claim',
      id,
      session,
      slot,
      seq,
      names,
      label,
      holdCount,
      token: token ?? undefined,
      since,
      waitLimit,
      data,
      rank,
      permitNumbers: permitNumbers ?? undefined,
      mode,
      keyed: undefined,
      work: undefined,
      hasBegun: false,
      offer: undefined,
      isRun: false,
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
  const keyed = tuple[24] === null ? undefined : readKeyFields(tuple[24])
  if (keyed === undefined && tuple[24] !== null) return undefined
  if (tuple.length === 25)
    return {
      kind: 'claim',
      id,
      session,
      slot,
      seq,
      names,
      label,
      holdCount,
      token: token ?? undefined,
      since,
      waitLimit,
      data,
      rank,
      permitNumbers: permitNumbers ?? undefined,
      mode,
      keyed,
      work: undefined,
      hasBegun: false,
      offer: undefined,
      isRun: false,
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
  const work = tuple[25] === null ? undefined : readWorkRun(tuple[25])
  const hasBegun = tuple[26]
  if ((work === undefined && tuple[25] !== null) || typeof hasBegun !== 'boolean') return undefined
  if (tuple.length === 27)
    return {
      kind: 'claim',
      id,
      session,
      slot,
      seq,
      names,
      label,
      holdCount,
      token: token ?? undefined,
      since,
      waitLimit,
      data,
      rank,
      permitNumbers: permitNumbers ?? undefined,
      mode,
      keyed,
      work,
      hasBegun,
      offer: undefined,
      isRun: false,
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
  const offer = tuple[27] === null ? undefined : readOffer(tuple[27])
  const isRun = tuple[28]
  if (tuple.length !== 29 || (offer === undefined && tuple[27] !== null) || typeof isRun !== 'boolean')
    return undefined
  return {
    kind: 'claim',
    id,
    session,
    slot,
    seq,
    names,
    label,
    holdCount,
    token: token ?? undefined,
    since,
    waitLimit,
    data,
    rank,
    permitNumbers: permitNumbers ?? undefined,
    mode,
    keyed,
    work,
    hasBegun,
    offer,
    isRun,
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

function readCooldownRecord(tuple: readonly unknown[]): CooldownRecord | undefined {
  const id = tuple[1]
  const name = tuple[2]
  const untilAt = tuple[3]
  if (typeof id !== 'number' || typeof name !== 'string' || typeof untilAt !== 'number') return undefined
  if (tuple.length === 4) return { kind: 'cooldown', id, name, untilAt, user: '', isOfRun: false }
  const user = tuple[4]
  if (typeof user !== 'string') return undefined
  if (tuple.length === 5) return { kind: 'cooldown', id, name, untilAt, user, isOfRun: false }
  const isOfRun = tuple[5]
  if (tuple.length !== 6 || typeof isOfRun !== 'boolean') return undefined
  return { kind: 'cooldown', id, name, untilAt, user, isOfRun }
}

function readSuspensionRecord(tuple: readonly unknown[]): SuspensionRecord | undefined {
  const id = tuple[1]
  const name = tuple[2]
  const untilAt = tuple[3]
  const note = tuple[4]
  if (
    typeof id !== 'number' ||
    typeof name !== 'string' ||
    (untilAt !== null && typeof untilAt !== 'number') ||
    typeof note !== 'string'
  )
    return undefined
  if (tuple.length === 5) return { kind: 'suspension', id, name, untilAt: untilAt ?? undefined, note, by: '' }
  const by = tuple[5]
  if (tuple.length !== 6 || typeof by !== 'string') return undefined
  return { kind: 'suspension', id, name, untilAt: untilAt ?? undefined, note, by }
}

function readStoredResultRecord(tuple: readonly unknown[]): StoredResultRecord | undefined {
  const id = tuple[1]
  const name = tuple[2]
  const untilAt = tuple[3]
  const token = tuple[4]
  const fingerprint = tuple[5]
  const data = tuple[6]
  if (
    typeof id !== 'number' ||
    typeof name !== 'string' ||
    typeof untilAt !== 'number' ||
    typeof token !== 'number' ||
    typeof fingerprint !== 'string' ||
    typeof data !== 'string'
  )
    return undefined
  if (tuple.length === 7)
    return {
      kind: 'storedResult',
      id,
      name,
      untilAt,
      token,
      fingerprint,
      data,
      user: '',
      run: 0,
      description: '',
    }
  const user = tuple[7]
  if (typeof user !== 'string') return undefined
  if (tuple.length === 8)
    return {
      kind: 'storedResult',
      id,
      name,
      untilAt,
      token,
      fingerprint,
      data,
      user,
      run: 0,
      description: '',
    }
  const run = tuple[8]
  const description = tuple[9]
  if (tuple.length !== 10 || typeof run !== 'number' || typeof description !== 'string') return undefined
  return { kind: 'storedResult', id, name, untilAt, token, fingerprint, data, user, run, description }
}

function readMembersRecord(tuple: readonly unknown[]): MembersRecord | undefined {
  const all = readList(tuple[1], readMemberAddresses)
  if (tuple.length !== 2 || all === undefined) return undefined
  return { kind: 'members', all }
}

function readDisksRecord(tuple: readonly unknown[]): DisksRecord | undefined {
  const registered = readList(tuple[1], readRegisteredDisk)
  if (tuple.length !== 2 || registered === undefined) return undefined
  return { kind: 'disks', registered }
}

function readInterventionsRecord(tuple: readonly unknown[]): InterventionsRecord | undefined {
  const all = readList(tuple[1], readIntervention)
  if (tuple.length !== 2 || all === undefined) return undefined
  return { kind: 'interventions', all }
}

function readAccessRecord(tuple: readonly unknown[]): AccessRecord | undefined {
  const revision = tuple[1]
  const policy = readPolicy(tuple[2])
  if (typeof revision !== 'number' || policy === undefined) return undefined
  if (tuple.length === 3) return { kind: 'access', revision, policy, resultLimits: undefined }
  const resultLimits = tuple[3] === null ? undefined : readList(tuple[3], readResultLimit)
  if (tuple.length !== 4 || (resultLimits === undefined && tuple[3] !== null)) return undefined
  return { kind: 'access', revision, policy, resultLimits }
}

function readWaiterGroupRecord(tuple: readonly unknown[]): WaiterGroupRecord | undefined {
  const id = tuple[1]
  const claims = tuple[2]
  if (tuple.length !== 3 || typeof id !== 'number' || !isNumbers(claims)) return undefined
  return { kind: 'waiterGroup', id, claims }
}

function readCapacityRecord(tuple: readonly unknown[]): CapacityRecord | undefined {
  const id = tuple[1]
  const name = tuple[2]
  const permits = tuple[3]
  if (tuple.length !== 4 || typeof id !== 'number' || typeof name !== 'string' || typeof permits !== 'number')
    return undefined
  return { kind: 'capacity', id, name, permits }
}

function readRevocationsRecord(tuple: readonly unknown[]): RevocationsRecord | undefined {
  const revision = tuple[1]
  const all = readList(tuple[2], readRevokedCertificates)
  if (tuple.length !== 3 || typeof revision !== 'number' || all === undefined) return undefined
  return { kind: 'revocations', revision, all }
}

function readScheduleRecord(tuple: readonly unknown[]): ScheduleRecord | undefined {
  const id = tuple[1]
  const name = tuple[2]
  const user = tuple[3]
  const times = readList(tuple[4], readOfferedTime)
  const atLeastMs = tuple[5]
  const queues = tuple[6]
  const lastDueMs = tuple[7]
  const period = tuple[8] === null ? undefined : readCurrentPeriod(tuple[8])
  const pending = tuple[9] === null ? undefined : readPendingRun(tuple[9])
  const reservation = tuple[10] === null ? undefined : readRunReservation(tuple[10])
  const isOpenToAll = tuple[11]
  const begun = tuple[12] === null ? undefined : readBegunRun(tuple[12])
  const runs = readList(tuple[13], readEndedRun)
  const reports = readList(tuple[14], readOwedReport)
  const isClockReported = tuple[15]
  const hasFailed = tuple[16]
  const lastSuccessMs = tuple[17]
  const owedSinceMs = tuple[18]
  const activeAt = tuple[19]
  const restoredAt = tuple[20]
  const heldKeys = tuple[21]
  if (
    typeof id !== 'number' ||
    typeof name !== 'string' ||
    typeof user !== 'string' ||
    times === undefined ||
    typeof atLeastMs !== 'number' ||
    typeof queues !== 'boolean' ||
    typeof lastDueMs !== 'number' ||
    (period === undefined && tuple[8] !== null) ||
    (pending === undefined && tuple[9] !== null) ||
    (reservation === undefined && tuple[10] !== null) ||
    typeof isOpenToAll !== 'boolean' ||
    (begun === undefined && tuple[12] !== null) ||
    runs === undefined ||
    reports === undefined ||
    typeof isClockReported !== 'boolean' ||
    typeof hasFailed !== 'boolean' ||
    typeof lastSuccessMs !== 'number' ||
    typeof owedSinceMs !== 'number' ||
    typeof activeAt !== 'number' ||
    (restoredAt !== null && typeof restoredAt !== 'number') ||
    !isTexts(heldKeys)
  )
    return undefined
  if (tuple.length === 22)
    return {
      kind: 'schedule',
      id,
      name,
      user,
      times,
      atLeastMs,
      queues,
      lastDueMs,
      period,
      pending,
      reservation,
      isOpenToAll,
      begun,
      runs,
      reports,
      isClockReported,
      hasFailed,
      lastSuccessMs,
      owedSinceMs,
      activeAt,
      restoredAt: restoredAt ?? undefined,
      heldKeys,
      afterRepeat: undefined,
    }
  const afterRepeat = tuple[22] === null ? undefined : readPendingRun(tuple[22])
  if (tuple.length !== 23 || (afterRepeat === undefined && tuple[22] !== null)) return undefined
  return {
    kind: 'schedule',
    id,
    name,
    user,
    times,
    atLeastMs,
    queues,
    lastDueMs,
    period,
    pending,
    reservation,
    isOpenToAll,
    begun,
    runs,
    reports,
    isClockReported,
    hasFailed,
    lastSuccessMs,
    owedSinceMs,
    activeAt,
    restoredAt: restoredAt ?? undefined,
    heldKeys,
    afterRepeat,
  }
}

export function textSizeOfCommandReply(value: CommandReply, sizeOf: (text: string) => number): number {
  switch (value.kind) {
    case 'storedResult':
      return textSizeOfStoredResultReply(value, sizeOf)
    case 'refused':
      return textSizeOfRefusedReply(value, sizeOf)
    default:
      return 0
  }
}

export function textSizeOfMachineRecord(value: MachineRecord, sizeOf: (text: string) => number): number {
  switch (value.kind) {
    case 'summary':
      return textSizeOfSummaryRecord(value, sizeOf)
    case 'session':
      return textSizeOfSessionRecord(value, sizeOf)
    case 'slot':
      return textSizeOfSlotRecord(value, sizeOf)
    case 'claim':
      return textSizeOfClaimRecord(value, sizeOf)
    case 'cooldown':
      return textSizeOfCooldownRecord(value, sizeOf)
    case 'suspension':
      return textSizeOfSuspensionRecord(value, sizeOf)
    case 'storedResult':
      return textSizeOfStoredResultRecord(value, sizeOf)
    case 'members':
      return textSizeOfMembersRecord(value, sizeOf)
    case 'interventions':
      return textSizeOfInterventionsRecord(value, sizeOf)
    case 'access':
      return textSizeOfAccessRecord(value, sizeOf)
    case 'capacity':
      return textSizeOfCapacityRecord(value, sizeOf)
    case 'revocations':
      return textSizeOfRevocationsRecord(value, sizeOf)
    case 'schedule':
      return textSizeOfScheduleRecord(value, sizeOf)
    default:
      return 0
  }
}

export function textSizeOfEviction(
  value: Pick<Eviction, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfNotice(value: Pick<Notice, 'note'>, sizeOf: (text: string) => number): number {
  return sizeOf(value.note)
}

export function textSizeOfStoredResultReply(
  value: Pick<Extract<CommandReply, { kind: 'storedResult' }>, 'data'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.data)
}

export function textSizeOfRefusedReply(
  value: Pick<Extract<CommandReply, { kind: 'refused' }>, 'message'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.message)
}

export function textSizeOfKeyFields(value: Pick<KeyFields, 'key'>, sizeOf: (text: string) => number): number {
  return sizeOf(value.key)
}

export function textSizeOfMemberAddresses(
  value: Pick<MemberAddresses, 'peer' | 'client'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.peer) + sizeOf(value.client)
}

export function textSizeOfIntervention(
  value: Pick<Intervention, 'name' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note)
}

export function textSizeOfRevokedCertificates(
  value: Pick<RevokedCertificates, 'selector' | 'note'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.selector) + sizeOf(value.note)
}

export function textSizeOfOfferedTime(
  value: Pick<OfferedTime, 'cron' | 'timeZone'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.cron) + sizeOf(value.timeZone)
}

export function textSizeOfPendingRun(
  value: Pick<PendingRun, 'times'>,
  sizeOf: (text: string) => number,
): number {
  return value.times.reduce((sum, each) => sum + sizeOf(each), 0)
}

export function textSizeOfBegunRun(
  value: Pick<BegunRun, 'host' | 'user' | 'time' | 'pending'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.host) +
    sizeOf(value.user) +
    sizeOf(value.time) +
    (value.pending === undefined ? 0 : textSizeOfPendingRun(value.pending, sizeOf))
  )
}

export function textSizeOfEndedRun(
  value: Pick<EndedRun, 'host' | 'user' | 'message'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.host) + sizeOf(value.user) + sizeOf(value.message)
}

export function textSizeOfSummaryRecord(
  value: Pick<SummaryRecord, 'evictions' | 'recheckedUpTo'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.evictions.reduce((sum, each) => sum + textSizeOfEviction(each, sizeOf), 0) +
    (value.recheckedUpTo === undefined ? 0 : sizeOf(value.recheckedUpTo))
  )
}

export function textSizeOfSessionRecord(
  value: Pick<SessionRecord, 'label' | 'losses' | 'principal' | 'lease'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.label) +
    value.losses.reduce((sum, each) => sum + textSizeOfNotice(each, sizeOf), 0) +
    sizeOf(value.principal.name) +
    value.principal.roles.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.lease)
  )
}

export function textSizeOfSlotRecord(
  value: Pick<SlotRecord, 'reply'>,
  sizeOf: (text: string) => number,
): number {
  return textSizeOfCommandReply(value.reply, sizeOf)
}

export function textSizeOfClaimRecord(
  value: Pick<ClaimRecord, 'names' | 'label' | 'data' | 'options' | 'keyed' | 'work' | 'offer'>,
  sizeOf: (text: string) => number,
): number {
  return (
    value.names.reduce((sum, each) => sum + sizeOf(each), 0) +
    sizeOf(value.label) +
    sizeOf(value.data) +
    sizeOf(value.options.owner) +
    (value.options.fingerprint === undefined ? 0 : sizeOf(value.options.fingerprint)) +
    sizeOf(value.options.traceParent) +
    (value.keyed === undefined ? 0 : textSizeOfKeyFields(value.keyed, sizeOf)) +
    (value.work === undefined ? 0 : textSizeOfWorkRun(value.work, sizeOf)) +
    (value.offer === undefined ? 0 : textSizeOfOffer(value.offer, sizeOf))
  )
}

export function textSizeOfCooldownRecord(
  value: Pick<CooldownRecord, 'name' | 'user'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.user)
}

export function textSizeOfSuspensionRecord(
  value: Pick<SuspensionRecord, 'name' | 'note' | 'by'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name) + sizeOf(value.note) + sizeOf(value.by)
}

export function textSizeOfStoredResultRecord(
  value: Pick<StoredResultRecord, 'name' | 'fingerprint' | 'data' | 'user' | 'description'>,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.name) +
    sizeOf(value.fingerprint) +
    sizeOf(value.data) +
    sizeOf(value.user) +
    sizeOf(value.description)
  )
}

export function textSizeOfMembersRecord(
  value: Pick<MembersRecord, 'all'>,
  sizeOf: (text: string) => number,
): number {
  return value.all.reduce((sum, each) => sum + textSizeOfMemberAddresses(each, sizeOf), 0)
}

export function textSizeOfInterventionsRecord(
  value: Pick<InterventionsRecord, 'all'>,
  sizeOf: (text: string) => number,
): number {
  return value.all.reduce((sum, each) => sum + textSizeOfIntervention(each, sizeOf), 0)
}

export function textSizeOfAccessRecord(
  value: Pick<AccessRecord, 'policy' | 'resultLimits'>,
  sizeOf: (text: string) => number,
): number {
  return (
    textSizeOfPolicy(value.policy, sizeOf) +
    (value.resultLimits === undefined
      ? 0
      : value.resultLimits.reduce((sum, each) => sum + textSizeOfResultLimit(each, sizeOf), 0))
  )
}

export function textSizeOfCapacityRecord(
  value: Pick<CapacityRecord, 'name'>,
  sizeOf: (text: string) => number,
): number {
  return sizeOf(value.name)
}

export function textSizeOfRevocationsRecord(
  value: Pick<RevocationsRecord, 'all'>,
  sizeOf: (text: string) => number,
): number {
  return value.all.reduce((sum, each) => sum + textSizeOfRevokedCertificates(each, sizeOf), 0)
}

export function textSizeOfScheduleRecord(
  value: Pick<
    ScheduleRecord,
    'name' | 'user' | 'times' | 'pending' | 'begun' | 'runs' | 'heldKeys' | 'afterRepeat'
  >,
  sizeOf: (text: string) => number,
): number {
  return (
    sizeOf(value.name) +
    sizeOf(value.user) +
    value.times.reduce((sum, each) => sum + textSizeOfOfferedTime(each, sizeOf), 0) +
    (value.pending === undefined ? 0 : textSizeOfPendingRun(value.pending, sizeOf)) +
    (value.begun === undefined ? 0 : textSizeOfBegunRun(value.begun, sizeOf)) +
    value.runs.reduce((sum, each) => sum + textSizeOfEndedRun(each, sizeOf), 0) +
    value.heldKeys.reduce((sum, each) => sum + sizeOf(each), 0) +
    (value.afterRepeat === undefined ? 0 : textSizeOfPendingRun(value.afterRepeat, sizeOf))
  )
}
