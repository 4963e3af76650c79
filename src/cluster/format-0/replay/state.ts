/** The state of the format 0 machine, kept as current records. It tracks which records an entry changes. */
import { Deadlines } from '../../../machine/deadlines.js'
import type {
  ClaimRecord,
  CooldownRecord,
  DisksRecord,
  InterventionsRecord,
  MachineRecord,
  MembersRecord,
  SessionRecord,
  SlotRecord,
  StoredResultRecord,
  SuspensionRecord,
} from '../../../machine/records/generated.js'
import type { StateRecordChange } from '../../../replica/ports/state-record.js'
import { encodeRecord, keyOf, type OldCounters, summaryOf } from '../records.js'

export type OldClaim = { -readonly [Field in keyof ClaimRecord]: ClaimRecord[Field] }
export type OldAttribute = CooldownRecord | SuspensionRecord | StoredResultRecord

export interface OldSession {
  record: SessionRecord
  readonly slots: Map<number, SlotRecord>
  /** The session's claims, ordered by id. */
  readonly claims: Set<OldClaim>
  /** The claims of each owner, ordered by id. */
  readonly tasks: Map<string, { readonly all: Set<OldClaim>; readonly waiting: Set<OldClaim> }>
}

export class OldQueue {
  /** The holders, ordered by token. Members of a group are only counted. */
  readonly holders = new Set<OldClaim>()
  /** The waiters, highest rank first, and then by id. */
  readonly waiters: OldClaim[] = []
  members = 0
  permitsTaken: Set<number> | undefined
  cooldown: CooldownRecord | undefined
  suspension: SuspensionRecord | undefined
  storedResult: StoredResultRecord | undefined

  get firstHolder(): OldClaim | undefined {
    return this.holders.values().next().value
  }

  enqueue(claim: OldClaim): void {
    const isBefore = ({ rank, id }: OldClaim): boolean =>
      rank === claim.rank ? id < claim.id : rank > claim.rank
    let at = this.waiters.length
    while (at > 0 && !isBefore(this.waiters[at - 1]!)) at--
    this.waiters.splice(at, 0, claim)
  }

  dequeue(claim: OldClaim): void {
    this.waiters.splice(this.waiters.indexOf(claim), 1)
  }
}

export class OldState {
  readonly counters: OldCounters = { at: 0, nextSession: 1, nextClaim: 1, nextToken: 1, revision: 0 }
  level = 0
  readonly sessions = new Map<number, OldSession>()
  readonly sessionsByKey = new Map<number, OldSession>()
  readonly claims = new Map<number, OldClaim>()
  readonly claimsByToken = new Map<number, OldClaim>()
  readonly attributes = new Map<number, OldAttribute>()
  /** Deadlines that were moved or removed stay here until they are due. */
  readonly deadlines = new Deadlines()
  members: MembersRecord = { kind: 'members', all: [] }
  disks: DisksRecord = { kind: 'disks', registered: [] }
  interventions: InterventionsRecord = { kind: 'interventions', all: [] }
  /** The total length of the data of all claims and stored results. */
  dataLength = 0
  readonly #queues = new Map<string, OldQueue>()
  readonly #changed = new Map<string, MachineRecord | undefined>()

  constructor(records: readonly MachineRecord[]) {
    const claims: OldClaim[] = []
    for (const record of records) if (record.kind === 'session') this.putSession(record)
    for (const record of records) {
      if (record.kind === 'claim') claims.push({ ...record })
      else if (record.kind === 'slot') this.putSlot(record)
      else if (record.kind === 'summary') Object.assign(this.counters, record)
      else if (record.kind === 'members') this.members = record
      else if (record.kind === 'disks') this.disks = record
      else if (record.kind === 'interventions') this.interventions = record
      else if ('name' in record && record.kind !== 'capacity' && record.kind !== 'schedule')
        this.putAttribute(record)
    }
    for (const claim of claims.sort((a, b) => a.id - b.id)) this.addClaim(claim)
    const holders = claims.filter(({ token }) => token !== undefined)
    for (const claim of holders.sort((a, b) => a.token! - b.token!)) this.#addHolder(claim)
    this.#changed.clear()
  }

  queue(name: string): OldQueue {
    const queue = this.#queues.get(name) ?? new OldQueue()
    this.#queues.set(name, queue)
    return queue
  }

  queuesOf({ names }: OldClaim): OldQueue[] {
    return names.map((name) => this.queue(name))
  }

  sessionOf({ session }: OldClaim): OldSession {
    return this.sessions.get(session)!
  }

  touch(record: MachineRecord): void {
    this.#changed.set(keyOf(record), record)
  }

  /** Returns the records that have changed since the last call, always including the summary. */
  takeChanges(): StateRecordChange[] {
    this.touch(summaryOf(this.counters))
    const changes = [...this.#changed].map(([key, record]) => ({
      key,
      value: record && encodeRecord(record).value,
    }))
    this.#changed.clear()
    return changes
  }

  putSession(record: SessionRecord): void {
    const session = this.sessions.get(record.id) ?? {
      record,
      slots: new Map(),
      claims: new Set(),
      tasks: new Map(),
    }
    session.record = record
    this.sessions.set(record.id, session)
    this.sessionsByKey.set(record.key, session)
    this.deadlines.add('session', record.id, record.expiry.at)
    this.touch(record)
  }

  removeSession({ record, slots }: OldSession): void {
    for (const each of [record, ...slots.values()]) this.#drop(each)
    this.sessions.delete(record.id)
    this.sessionsByKey.delete(record.key)
  }

  putSlot(record: SlotRecord): void {
    this.sessions.get(record.session)!.slots.set(record.number, record)
    this.touch(record)
  }

  putAttribute(record: OldAttribute): void {
    const queue = this.queue(record.name)
    const known = queue[record.kind]
    if (known !== undefined) this.removeAttribute(known)
    Object.assign(queue, { [record.kind]: record })
    this.attributes.set(record.id, record)
    if (record.untilAt !== undefined) this.deadlines.add(record.kind, record.id, record.untilAt)
    if (record.kind === 'storedResult') this.dataLength += record.data.length
    this.touch(record)
  }

  removeAttribute(record: OldAttribute): void {
    this.queue(record.name)[record.kind] = undefined
    this.attributes.delete(record.id)
    if (record.kind === 'storedResult') this.dataLength -= record.data.length
    this.#drop(record)
  }

  addClaim(claim: OldClaim): void {
    const { claims, tasks } = this.sessionOf(claim)
    const { owner } = claim.options
    if (owner !== '' && !tasks.has(owner)) tasks.set(owner, { all: new Set(), waiting: new Set() })
    claims.add(claim)
    tasks.get(owner)?.all.add(claim)
    this.claims.set(claim.id, claim)
    this.dataLength += claim.data.length
    this.touch(claim)
    if (claim.token !== undefined) return
    tasks.get(owner)?.waiting.add(claim)
    for (const queue of this.queuesOf(claim)) queue.enqueue(claim)
    if (claim.waitLimit !== undefined) this.deadlines.add('wait', claim.id, claim.waitLimit.at)
  }

  grant(claim: OldClaim): void {
    this.#stopWaiting(claim)
    claim.token = this.counters.nextToken++
    claim.since = this.counters.at
    claim.waitLimit = undefined
    if (claim.mode.kind === 'permits') {
      const { permitsTaken } = this.queue(claim.names[0]!)
      const free: number[] = []
      for (let k = 0; free.length < claim.mode.permits; k++) if (!permitsTaken?.has(k)) free.push(k)
      claim.permitNumbers = free
    }
    this.#addHolder(claim)
    this.touch(claim)
  }

  removeClaim(claim: OldClaim): void {
    const { claims, tasks } = this.sessionOf(claim)
    claims.delete(claim)
    tasks.get(claim.options.owner)?.all.delete(claim)
    this.claims.delete(claim.id)
    this.dataLength -= claim.data.length
    this.#drop(claim)
    if (claim.token === undefined) return this.#stopWaiting(claim)
    this.claimsByToken.delete(claim.token)
    for (const queue of this.queuesOf(claim)) {
      if (!queue.holders.delete(claim)) queue.members--
      for (const permit of claim.permitNumbers ?? []) queue.permitsTaken?.delete(permit)
    }
  }

  #stopWaiting(claim: OldClaim): void {
    this.sessionOf(claim).tasks.get(claim.options.owner)?.waiting.delete(claim)
    for (const queue of this.queuesOf(claim)) queue.dequeue(claim)
  }

  #addHolder(claim: OldClaim): void {
    this.claimsByToken.set(claim.token!, claim)
    for (const queue of this.queuesOf(claim)) {
      if (claim.mode.kind === 'member') queue.members++
      else queue.holders.add(claim)
      if (claim.permitNumbers !== undefined) queue.permitsTaken ??= new Set()
      for (const permit of claim.permitNumbers ?? []) queue.permitsTaken?.add(permit)
    }
  }

  #drop(record: MachineRecord): void {
    this.#changed.set(keyOf(record), undefined)
  }
}
