/**
 * The replicated state machine. The same log entries in the same order give the same replies, events and
 * state on every node. Its only clock is the `at` of the entries, and it uses no randomness.
 *
 * An entry is applied in two phases. First, whatever is due by its `at` expires, and the freed names are
 * granted, but never to a claim that expires in the same entry. Then the commands are performed in order,
 * each followed by the grants that it makes possible (P4). The work per entry is bounded, and the rest is
 * left to later entries.
 */

import { AccessControl, mayRevoke } from './access/access-control.js'
import { Revocations } from './access/revocations.js'
import { Backlog } from './backlog/backlog.js'
import { ClaimLifecycle } from './claims/claim-lifecycle.js'
import { Claims } from './claims/claims.js'
import { InterventionHandler } from './claims/intervention-handler.js'
import { InterventionLog } from './claims/intervention-log.js'
import { Disks } from './cluster/disks.js'
import { FEATURE_LEVEL } from './cluster/feature-level.js'
import { Founding, firstTokenAt } from './cluster/founding.js'
import { Members } from './cluster/members.js'
import type {
  Command,
  CommandReply,
  EndSession,
  EntryCommands,
  ForgetMember,
  FoundCluster,
  MachineEvent,
  OpenAdapter,
  OpenOperator,
  OpenSession,
  Principal,
  Refused,
  SessionAndKey,
  SessionId,
  SetAccessPolicy,
  SetResultQuota,
} from './commands/command.js'
import { LIMITS } from './commands/limits.js'
import * as refusals from './commands/refusals.js'
import { remembersRefusal, validateCommand } from './commands/validate.js'
import { checkKeyTtls } from './commands/validate-swap.js'
import { Deadlines } from './deadlines.js'
import { Digest } from './digest.js'
import { EntryEvents, type Expiry } from './entry-events.js'
import { Reasons } from './inspection/reasons.js'
import * as views from './inspection/views.js'
import { AdapterRequests } from './keys/adapter-requests.js'
import { KeyViews } from './keys/key-views.js'
import { NameAttributes } from './names/name-attributes.js'
import type { NameChange } from './names/name-change.js'
import type { ResultQuota } from './names/result-quota.js'
import { BacklogByArrival } from './old-levels/backlog.js'
import { type DoneKeysPage, type DoneKeysQuery, findDoneKeys, forgetResults } from './once/forgetting.js'
import { DirtyRecords, type RecordChange } from './records/dirty-records.js'
import { type SummaryRecord, writeMachineRecord } from './records/generated.js'
import { changeOf, RECORD_FORMAT, RecordReader, SUMMARY_KEY } from './records/records.js'
import { adoptBackup, restoreRecords } from './records/restoring.js'
import { Requests } from './requests.js'
import type { Rules } from './rules.js'
import { raisedRules, rulesAt } from './rules-by-level.js'
import { advanceSchedules } from './schedules/advance.js'
import type { ScheduleReading } from './schedules/context.js'
import { Schedules } from './schedules/schedules.js'
import { keepAliveSessions, renew, setDeadlines } from './sessions/renewals.js'
import { checkUse } from './sessions/session-uses.js'
import { isOver, isRenewable, NEVER, Sessions } from './sessions/sessions.js'
import { finish, type Steps } from './steps.js'

export interface EntryResult {
  /** One reply per command, in the same order. */
  readonly replies: readonly CommandReply[]
  /**
   * The events, in the order in which they took effect. A claim whose reply is `queued` may already be
   * decided by one of them.
   */
  readonly events: readonly MachineEvent[]
  /** The changes of claims, in the order in which they took effect. */
  readonly changes: readonly NameChange[]
  /**
   * Names on which a suspension has begun, an outcome was recorded late, or an attribute has ended, perhaps
   * without a change of any claim.
   */
  readonly otherNames: readonly string[]
  /** Names that were not free for a try-lock or a scheduled run. */
  readonly refusedNames: readonly string[]
  /** Names whose schedule may have changed. */
  readonly scheduleNames: readonly string[]
  /** Sessions that a renewal has left without a deadline: see `isSteady`. */
  readonly steadySessions: readonly SessionId[]
  /**
   * Sessions that expired with claims, for the node's log output. Unlike events, they are not part of the
   * digest.
   */
  readonly expiries: readonly Expiry[]
}

const CLOSED: CommandReply = { kind: 'closed' }
const ACCEPTED: CommandReply = { kind: 'accepted' }

export class Machine {
  /** Sessions expire at these deadlines. */
  readonly expiries = new Deadlines()
  /** Wait limits, cooldowns, suspensions and stored results end at these deadlines. */
  readonly deadlines = new Deadlines()
  readonly dirtyRecords = new DirtyRecords(changeOf)
  readonly sessions: Sessions
  readonly claims: Claims
  readonly members = new Members(this.dirtyRecords)
  readonly disks = new Disks(this.dirtyRecords)
  readonly nameAttributes: NameAttributes
  readonly schedules: Schedules
  readonly interventions: InterventionLog
  readonly keys: KeyViews
  readonly reasons: Reasons
  readonly founding = new Founding()
  readonly access = new AccessControl(this.dirtyRecords)
  readonly revocations = new Revocations(this.dirtyRecords)

  readonly #entryEvents = new EntryEvents()
  readonly #lifecycle: ClaimLifecycle
  readonly #requests: Requests
  readonly #backlogs: Readonly<Record<Rules['backlogOrder'], Backlog>>
  #digest = new Digest(0)

  /**
   * @param workMax must be the same on all nodes: see `LIMITS.workMax`
   * @param levelMax is the highest feature level that this node knows
   * @param hashSeed is 32 random bits that clients must not know (see `LinearHashMap`). No result depends on
   * it.
   */
  constructor(
    readonly workMax: number = LIMITS.workMax,
    readonly levelMax: number = FEATURE_LEVEL,
    readonly hashSeed = 0,
  ) {
    this.sessions = new Sessions(this.expiries, this.dirtyRecords, hashSeed)
    this.claims = new Claims(
      this.deadlines,
      this.dirtyRecords,
      Math.min(workMax, LIMITS.workMax),
      hashSeed,
      (id) => this.sessions.get(id)?.use === 'lease',
    )
    this.interventions = new InterventionLog(this.dirtyRecords, hashSeed)
    this.nameAttributes = new NameAttributes(
      this.deadlines,
      this.dirtyRecords,
      this.claims.queues,
      this.sessions.usages,
    )
    this.schedules = new Schedules(this.dirtyRecords, this.sessions.usages, hashSeed)
    this.#lifecycle = new ClaimLifecycle(
      this.expiries,
      this.deadlines,
      this.sessions,
      this.claims,
      this.nameAttributes,
      this.schedules,
      this.access,
      this.interventions,
      this.#entryEvents,
      rulesAt(1),
    )
    const interventionHandler = new InterventionHandler(this.#lifecycle)
    this.keys = new KeyViews(this.#lifecycle)
    const adapterRequests = new AdapterRequests(this.#lifecycle, this.keys)
    this.reasons = new Reasons(this.#lifecycle)
    this.#requests = new Requests(this.#lifecycle, interventionHandler, adapterRequests)
    this.#backlogs = {
      smallestFirst: new Backlog(this.#lifecycle, interventionHandler, workMax),
      byArrival: new BacklogByArrival(this.#lifecycle, interventionHandler, workMax),
    }
  }

  /** The cluster time of the newest entry. */
  get at(): number {
    return this.#lifecycle.at
  }

  /** A hash of all replies and events, which is equal on all nodes that have applied the same entries. */
  get digest(): number {
    return this.#digest.value
  }

  get revision(): number {
    return this.#entryEvents.revision
  }

  get level(): number {
    return this.rules.level
  }

  get rules(): Rules {
    return this.#lifecycle.rules
  }

  get #backlog(): Backlog {
    return this.#backlogs[this.#lifecycle.rules.backlogOrder]
  }

  get scheduleReading(): ScheduleReading {
    return this.#lifecycle
  }

  get resultQuota(): ResultQuota {
    return this.#lifecycle.resultQuota
  }

  /**
   * Grows with each change of the members, disks, access policy, revocations or founding id. Such a change
   * triggers an early checkpoint.
   */
  get membersRevision(): number {
    const { members, disks, access, revocations } = this
    return (
      members.revision +
      disks.revision +
      access.revision +
      revocations.revision +
      (this.founding.id === 0 ? 0 : 1)
    )
  }

  /** Estimated memory, the same on every node: see `BYTES`. */
  get heldBytes(): number {
    return (
      this.claims.heldBytes +
      this.sessions.heldBytes +
      this.nameAttributes.heldBytes +
      this.schedules.heldBytes
    )
  }

  /**
   * Returns the cluster time of the next deadline, which takes effect in the first entry at or after that
   * time. Returns the current time if work is left over.
   */
  nextDeadline(): number | undefined {
    const at = this.hasWorkLeft ? this.at : this.#backlog.nextDue?.at
    return at === NEVER ? undefined : at
  }

  /** True if earlier entries have left work for the next entry, even if no deadline passes. */
  get hasWorkLeft(): boolean {
    return this.#backlog.hasWork
  }

  /**
   * Throws if `at` goes backwards (the log is broken), or if the entry raises the feature level beyond
   * `levelMax`. The node must then stop.
   */
  apply(entry: EntryCommands): EntryResult {
    this.#lifecycle.advanceTo(entry.at)
    this.schedules.clock.entryTerm = entry.term ?? 0
    const lists = this.#entryEvents.beginEntry()
    this.#backlog.beginEntry()
    const replies = entry.commands.map((command) => this.#perform(command))
    this.#digestStep(replies, lists.events)
    return { replies, ...lists }
  }

  /**
   * Begins a checkpoint of the current state, and returns its first record. The other changed records come
   * from `dirtyRecords.take`, while further entries are applied. Unchanged records stay valid from earlier
   * checkpoints.
   */
  beginCheckpoint(): RecordChange {
    this.dirtyRecords.freeze()
    return { key: SUMMARY_KEY, fields: writeMachineRecord(this.#summary) }
  }

  get #summary(): SummaryRecord {
    const { level, digest, sessions, claims, revision, founding } = this
    return {
      kind: 'summary',
      format: RECORD_FORMAT,
      level,
      at: this.at,
      digest,
      nextSession: sessions.nextId,
      nextClaim: claims.nextId,
      nextToken: claims.nextToken,
      revision,
      foundingId: founding.id,
      awaitedAfter: founding.awaitedAfter,
      ...claims.grantQueue.summary,
      evictions: this.#lifecycle.evictions.all,
      recheckedUpTo: this.#lifecycle.recheckedUpTo,
      resultQuotaBytes: this.resultQuota.setting,
      searchDebt: this.#lifecycle.deadlocks.debt,
      wallClock: this.schedules.clock.setting,
      wallClockTerm: this.schedules.clock.term,
    }
  }

  /** Throws a RangeError if the summary is missing, or if this version does not understand a record. */
  static restore(records: Iterable<readonly [key: string, fields: unknown]>, workMax?: number): Machine {
    const reader = new RecordReader()
    for (const [key, fields] of records) reader.read(key, fields)
    return finish(Machine.restoring(reader, new Machine(workMax)))
  }

  /** Like `restore`, but in steps, and from records that are already read. `machine` must be new. */
  static *restoring(reader: RecordReader, machine: Machine): Steps<Machine> {
    yield* machine.#restore(reader)
    return machine
  }

  /**
   * Returns the initial state of a cluster that is restored from a backup of this machine, taken at the
   * wall-clock time `takenAtMs`. It keeps what `AFTER_RESTORE` lists, and the cluster time, so deadlines stay
   * as far away as they were. It grants nothing until `foundCluster` sets a first token above all that were
   * granted since the backup.
   */
  restoredCluster(takenAtMs: number): Machine {
    const restored = new Machine()
    restored.#lifecycle.rules = this.rules
    restored.#lifecycle.advanceTo(this.at)
    restored.#digest = new Digest(this.digest)
    restored.revocations.adopt(this.revocations)
    adoptBackup(restored.#lifecycle, this.#lifecycle)
    const counters = [this.#newestCounter, restored.claims.nextId, this.founding.awaitedAfter]
    const newest = Math.max(...counters, firstTokenAt(takenAtMs))
    restored.founding.awaitedAfter = newest
    restored.#digest.number(newest)
    // Versions may differ in which records a restore keeps. Mixing the count into the digest reveals that.
    if (restored.dirtyRecords.size > 0) restored.#digest.number(restored.dirtyRecords.size)
    return restored
  }

  name(name: string): views.NameView | undefined {
    const queue = this.claims.queues.get(name)
    return queue && views.viewName(queue, this.#lifecycle)
  }

  /** True if the name has claims that its view omits, and whose removal is yet to be reported. */
  hasLeftovers(name: string): boolean {
    return views.hasLeftovers(this.claims.queues.get(name), this.#lifecycle)
  }

  /** Returns a page of names, ordered by code units. */
  names(query: views.NamesQuery): views.NamesPage {
    return views.viewNames(this.#lifecycle, query)
  }

  /**
   * Returns the page after the claim `after`, or the first page for 0. Returns undefined if `after` is not in
   * the list.
   */
  listClaims(
    name: string,
    list: views.ClaimListKind,
    after: number,
    limit: number,
  ): views.ViewPage<views.ClaimView> | undefined {
    const last = after === 0 ? undefined : this.claims.get(after)
    if (after !== 0 && last === undefined) return undefined
    return views.viewClaims(this.claims.queues.get(name), list, this.#lifecycle, last, limit)
  }

  doneKeys(query: DoneKeysQuery): DoneKeysPage {
    return findDoneKeys(this.#lifecycle, query)
  }

  session(id: SessionId): views.SessionView | undefined {
    const session = this.sessions.get(id)
    if (session === undefined || isOver(session, this.at)) return undefined
    return views.viewSession(session, this.#lifecycle)
  }

  /**
   * Returns a page of the sessions with ids above `after`. Returns undefined while too many ended sessions
   * precede the first live one.
   */
  listSessions(after: SessionId, limit: number): views.ViewPage<views.SessionView> | undefined {
    return views.viewSessions(this.#lifecycle, after, limit)
  }

  /**
   * Refuses a user without a role. A user that still has a session is let through, because it may have keys
   * to release.
   */
  checkRoleOrSession(principal: Principal): Refused | undefined {
    const hasSession = (this.sessions.usages.get(principal.name)?.sessions ?? 0) > 0
    return hasSession && this.rules.ownerMayRemoveKey ? undefined : this.access.rules.checkRole(principal)
  }

  *#restore(records: RecordReader): Steps<void> {
    const { summary, members, disks, revocations } = records
    if (summary === undefined)
      throw new RangeError(
        `the records are incomplete: '${SUMMARY_KEY}' is missing; use another copy of them`,
      )
    if (summary.format !== RECORD_FORMAT)
      throw new RangeError(`records of format ${summary.format}; upgrade this node`)
    this.#raise(summary.level)
    this.#lifecycle.advanceTo(summary.at)
    this.founding.id = summary.foundingId
    this.founding.awaitedAfter = summary.awaitedAfter
    this.#digest = new Digest(summary.digest)
    if (members !== undefined) this.members.restore(members.all)
    if (disks !== undefined) this.disks.restore(disks.registered)
    if (revocations !== undefined) this.revocations.restore(revocations)
    yield* restoreRecords(this.#lifecycle, records, summary)
  }

  #digestStep(replies: readonly CommandReply[], events: readonly MachineEvent[]): void {
    this.#digest.number(this.at)
    for (const reply of replies) this.#digest.reply(reply)
    for (const event of events) this.#digest.event(event)
  }

  #perform(command: Command): CommandReply {
    const refusal =
      validateCommand(command) ??
      (command.op === 'swap' ? checkKeyTtls(this.rules, command.steps) : undefined)
    if (refusal !== undefined && !remembersRefusal(command)) return refusal
    this.#backlog.beforeCommand()
    const reply = this.#dispatch(command, refusal)
    this.#backlog.afterCommand()
    return reply
  }

  #dispatch(command: Command, refusal: Refused | undefined): CommandReply {
    if ('session' in command) return this.#performInSession(command, refusal)
    if (command.op === 'unknown' || this.rules.missingCommands.has(command.op)) return refusals.UNSUPPORTED
    if (command.op === 'openSession') return this.#openSession(command)
    if (command.op === 'openAdapter' || command.op === 'openOperator') return this.#openReserved(command)
    if (command.op === 'keepAliveSessions') return keepAliveSessions(this.#lifecycle, command)
    if (command.op === 'setDeadlines')
      return setDeadlines(this.#lifecycle, command, (session) =>
        this.#backlog.endAndRemove(session, 'expired'),
      )
    if (command.op === 'foundCluster') return this.#foundCluster(command)
    if (command.op === 'setMemberAddresses') return this.members.setAddresses(command)
    if (command.op === 'forgetMember') return this.#forgetMember(command)
    if (command.op === 'registerDisk') return this.disks.register(command)
    if (command.op === 'setAccessPolicy') return this.#setAccessPolicy(command)
    if (command.op === 'revokeCertificates')
      return this.revocations.change(command, this.access.rules, this.rules)
    if (command.op === 'endSession') return this.#endSession(command)
    if (command.op === 'setResultQuota') return this.#setResultQuota(command)
    if (command.op === 'forgetResults') return forgetResults(this.#lifecycle, command)
    if (command.op === 'advanceSchedules') advanceSchedules(this.#lifecycle, command)
    else this.#raise(command.level)
    return ACCEPTED
  }

  #performInSession(command: Extract<Command, SessionAndKey>, refusal: Refused | undefined): CommandReply {
    const sessionRefusal = this.sessions.authenticate(command.session, command.key, this.at)
    if (sessionRefusal !== undefined) return sessionRefusal
    const session = this.sessions.get(command.session)!
    switch (command.op) {
      case 'keepAlive':
        if (!isRenewable(session, this.at)) return refusals.LEASE_GONE
        renew(this.#lifecycle, session)
        return { kind: 'renewed', ttlMs: session.ttlMs }
      case 'closeSession':
        this.#backlog.endAndRemove(session, 'closed')
        return CLOSED
      default:
        return checkUse(session, command) ?? this.#requests.perform(session, command, refusal)
    }
  }

  #forgetMember(command: ForgetMember): CommandReply {
    this.disks.forget(command.node)
    return this.members.forget(command)
  }

  #setAccessPolicy(command: SetAccessPolicy): CommandReply {
    if (command.resultLimits && !this.rules.sharesResultRoom) return refusals.UNSUPPORTED
    const before = this.access.policy
    const reply = this.access.set(command)
    if (mayRevoke(before, this.access.policy)) this.#lifecycle.recheckedUpTo = ''
    return reply
  }

  /** Ends the session as if it had expired, so that lock delays apply: its client may still be working. */
  #endSession({ id, by }: EndSession): CommandReply {
    const denied = this.access.rules.check(by, 'admin', [''])
    if (denied !== undefined) return denied
    const session = this.sessions.get(id)
    if (session === undefined || isOver(session, this.at)) return { kind: 'done', count: 0 }
    this.#backlog.endAndRemove(session, 'expired')
    return { kind: 'done', count: 1 }
  }

  #setResultQuota({ quotaBytes, by }: SetResultQuota): CommandReply {
    const denied = this.access.rules.check(by, 'admin', [''])
    if (denied !== undefined) return denied
    this.resultQuota.setting = quotaBytes
    return ACCEPTED
  }

  #openSession(command: OpenSession): CommandReply {
    if (this.founding.isAwaited) return refusals.NOT_FOUNDED
    const { rules } = this.access
    const { key, principal } = command
    const known = this.sessions.withKey(key)
    const isNew = known === undefined || isOver(known, this.at)
    const refused = isNew ? rules.checkRole(principal) : undefined
    const reply =
      refused ?? this.sessions.open(command, this.at, rules.quotaOf(principal), this.rules.leftovers)
    if (!isNew && reply.kind === 'opened') {
      renew(this.#lifecycle, known)
      this.#lifecycle.recheckWaitersOf(known)
    }
    return this.#lifecycle.unlessBehind(reply)
  }

  #openReserved(command: OpenAdapter | OpenOperator): CommandReply {
    if (this.founding.isAwaited) return refusals.NOT_FOUNDED
    return this.checkRoleOrSession(command.principal) ?? this.sessions.openReserved(command, this.at)
  }

  #foundCluster(command: FoundCluster): CommandReply {
    if (command.tokensFromClock && !this.rules.allowsTokensFromClock) return refusals.UNSUPPORTED
    const first = this.founding.start(command, this.#newestCounter)
    if (typeof first === 'object') return first
    if (first !== undefined) this.#startCountersAt(first)
    this.#digest.number(this.founding.id)
    return ACCEPTED
  }

  get #newestCounter(): number {
    return Math.max(this.sessions.nextId, this.claims.nextId, this.claims.nextToken, this.revision)
  }

  #startCountersAt(first: number): void {
    this.sessions.nextId = first
    this.claims.nextId = first
    this.claims.nextToken = first
    this.#entryEvents.revision = first
  }

  #raise(level: number): void {
    const raised = raisedRules(this.rules, level, this.levelMax)
    if (raised.oldHosts === undefined) this.rules.oldHosts?.retire(this.#lifecycle)
    this.#lifecycle.rules = raised
    // In a cluster that was migrated from storage format 0, tokens may be ahead of revisions.
    if (this.rules.tokensAreRevisions) this.#entryEvents.skipTo(this.claims.nextToken - 1)
  }
}
