/**
 * Converts between the machine's objects and its records: see `definitions.ts`. Each record has a unique key.
 * The storage may encode the fields in any way.
 */

import type { AccessControl } from '../access/access-control.js'
import type { Revocations } from '../access/revocations.js'
import type { WaiterGroup } from '../backlog/grant-queue.js'
import type { InterventionLog } from '../claims/intervention-log.js'
import type { Disks } from '../cluster/disks.js'
import type { Members } from '../cluster/members.js'
import type { Refused } from '../commands/command.js'
import type { Claim, NameAttribute, NameAttributeRecord } from '../names/queues.js'
import type { ScheduleEntry } from '../schedules/schedules.js'
import type { RequestSlot, Session } from '../sessions/sessions.js'
import type { RecordChange } from './dirty-records.js'
import {
  type AccessRecord,
  type ClaimRecord,
  type DisksRecord,
  type InterventionsRecord,
  type MachineRecord,
  type MembersRecord,
  type RevocationsRecord,
  readMachineRecord,
  type ScheduleRecord,
  type SessionRecord,
  type SlotRecord,
  type SummaryRecord,
  type WaiterGroupRecord,
  writeMachineRecord,
} from './generated.js'

export type Recorded =
  | Session
  | RequestSlot
  | Claim
  | WaiterGroup
  | NameAttribute
  | ScheduleEntry
  | Members
  | Disks
  | InterventionLog
  | AccessControl
  | Revocations

/** The format number in the summary. Records of another format cannot be restored. */
export const RECORD_FORMAT = 1
export const SUMMARY_KEY = 'summary'

/**
 * The cache of refusals is emptied at this size, because every slot could add an entry, and rehashing a large
 * Map blocks the event loop.
 */
export const SHARED_REFUSALS_MAX = 4_096

export function changeOf(thing: Recorded): RecordChange {
  return { key: keyOf(thing), fields: thing.isGone ? undefined : writeMachineRecord(thing) }
}

function keyOf(thing: Recorded): string {
  if (thing.kind === 'slot') return `slot/${thing.session}.${thing.number}`
  return 'id' in thing ? `${thing.kind}/${thing.id}` : thing.kind
}

export class RecordReader {
  summary: SummaryRecord | undefined
  readonly sessions: SessionRecord[] = []
  readonly slots: SlotRecord[] = []
  readonly claims: ClaimRecord[] = []
  readonly waiterGroups: WaiterGroupRecord[] = []
  readonly nameAttributes: NameAttributeRecord[] = []
  readonly schedules: ScheduleRecord[] = []
  /** These records are undefined if they never had any content. */
  members: MembersRecord | undefined
  disks: DisksRecord | undefined
  interventions: InterventionsRecord | undefined
  access: AccessRecord | undefined
  revocations: RevocationsRecord | undefined
  readonly #refusals = new Map<string, Refused>()

  /** Throws a RangeError if this version does not understand the record. */
  read(key: string, fields: unknown): void {
    const record = readMachineRecord(fields)
    if (record === undefined)
      throw new RangeError(`this version does not understand record '${key}'; upgrade this node`)
    this.#add(record)
  }

  #add(record: MachineRecord): void {
    switch (record.kind) {
      case 'summary':
        this.summary = record
        break
      case 'session':
        this.sessions.push(record)
        break
      case 'slot':
        this.slots.push(this.#withSharedRefusal(record))
        break
      case 'claim':
        this.claims.push(record)
        break
      case 'waiterGroup':
        this.waiterGroups.push(record)
        break
      case 'capacity':
      case 'cooldown':
      case 'suspension':
      case 'storedResult':
        this.nameAttributes.push(record)
        break
      case 'schedule':
        this.schedules.push(record)
        break
      case 'members':
        this.members = record
        break
      case 'disks':
        this.disks = record
        break
      case 'interventions':
        this.interventions = record
        break
      case 'revocations':
        this.revocations = record
        break
      case 'access':
        this.access = record
    }
  }

  #withSharedRefusal(slot: SlotRecord): SlotRecord {
    const { reply } = slot
    if (reply.kind !== 'refused') return slot
    const id = `${reply.code} ${reply.message}`
    const known = this.#refusals.get(id)
    if (known !== undefined) return { ...slot, reply: known }
    if (this.#refusals.size === SHARED_REFUSALS_MAX) this.#refusals.clear()
    this.#refusals.set(id, reply)
    return slot
  }
}
