/**
 * Replays a log of format 0 by the rules under which its clients got their replies. These rules never change.
 * The current machine would issue different tokens, because it spreads large changes over several entries.
 *
 * Requests are not validated, because a node of format 0 did that before it proposed them.
 */
import type { Deadline } from '../../../machine/deadlines.js'
import { unpack } from '../../../replica/msgpack.js'
import type { StateRecord, StateRecordChange } from '../../../replica/ports/state-record.js'
import { type OldFields, oldLevelIn, readRecord, refused, toSession } from '../records.js'
import { OldLifecycle } from './lifecycle.js'
import { levelOf, OPCODE } from './opcodes.js'
import { performRequest } from './requests.js'
import { type OldSession, OldState } from './state.js'

const SESSIONS_MAX = 1_000_000
const MEMBERS_MAX = 64
/** Deadlines of the same millisecond took effect in this order. */
const DEADLINE_KINDS: readonly string[] = ['cooldown', 'storedResult', 'session', 'suspension', 'wait']

export class OldMachine {
  readonly state: OldState
  readonly #lifecycle: OldLifecycle

  /** `checkpoint` holds records of format 0. It is empty if the log begins with entry 1. */
  constructor(checkpoint: readonly StateRecord[]) {
    let level = 0
    const records = checkpoint.map(({ key, value }) => {
      const fields = unpack(value) as OldFields
      level = oldLevelIn(key, fields) ?? level
      return readRecord(key, fields)
    })
    this.state = new OldState(records)
    this.#lifecycle = new OldLifecycle(this.state)
    this.#raise(level)
  }

  /**
   * Returns the records that the entry has changed. The payload is [1, at, origin, first, count, commands,
   * origin, …], with the commands of each batch as msgpack.
   */
  apply(payload: Uint8Array): StateRecordChange[] {
    const [, at, ...batches] = unpack(payload) as OldFields
    this.state.counters.at = at
    for (const deadline of this.#takeDue()) this.#expire(deadline)
    this.#lifecycle.grantCandidates()
    for (let k = 3; k < batches.length; k += 4) {
      for (const command of unpack(batches[k]) as OldFields[]) {
        this.#perform(command)
        this.#lifecycle.grantCandidates()
      }
    }
    return this.state.takeChanges()
  }

  #takeDue(): Deadline[] {
    const { deadlines, counters } = this.state
    const due: Deadline[] = []
    for (
      let next = deadlines.first();
      next !== undefined && next.at <= counters.at;
      next = deadlines.first()
    ) {
      deadlines.remove(next)
      due.push(next)
    }
    const order = ({ kind }: Deadline): number => DEADLINE_KINDS.indexOf(kind)
    return due.sort((a, b) => a.at - b.at || order(a) - order(b) || a.id - b.id)
  }

  #expire({ kind, id, at }: Deadline): void {
    const { state } = this
    const [session, claim, attribute] = [
      state.sessions.get(id),
      state.claims.get(id),
      state.attributes.get(id),
    ]
    if (kind === 'session') {
      if (session?.record.expiry.at === at) this.#lifecycle.endSession(session, 'lost')
    } else if (claim?.waitLimit !== undefined) this.#lifecycle.endWait(claim, refused('TIMEOUT'))
    else if (attribute !== undefined) {
      state.removeAttribute(attribute)
      this.#lifecycle.reconsider([state.queue(attribute.name)])
    }
  }

  #perform(command: OldFields): void {
    const [opcode, id, key] = command
    const isAboveLevel = levelOf(opcode) > this.state.level
    if (isAboveLevel || opcode < OPCODE.openSession || opcode > OPCODE.resume) return
    if (opcode === OPCODE.openSession) return this.#openSession(command)
    if (opcode === OPCODE.raiseFeatureLevel) return this.#raise(command[1])
    if (opcode >= OPCODE.setMemberAddresses && opcode <= OPCODE.registerDisk)
      return this.#changeMember(command)
    const session = this.state.sessions.get(id)
    if (session === undefined || session.record.key !== key) return
    if (opcode === OPCODE.keepAlive) this.#renew(session)
    else if (opcode === OPCODE.closeSession) this.#lifecycle.endSession(session, 'other')
    else performRequest(this.#lifecycle, command)
  }

  #openSession([, key, ttlMs, label]: OldFields): void {
    const { sessions, sessionsByKey, counters } = this.state
    const known = sessionsByKey.get(key)
    if (known !== undefined) this.#renew(known)
    else if (sessions.size < SESSIONS_MAX)
      this.state.putSession(
        toSession([counters.nextSession++, key, ttlMs, label, counters.at, counters.at + ttlMs]),
      )
  }

  #renew({ record }: OldSession): void {
    this.state.putSession({ ...record, expiry: { at: this.state.counters.at + record.ttlMs } })
  }

  #changeMember([opcode, node, ...fields]: OldFields): void {
    const { state } = this
    const members = new Map(state.members.all.map((member) => [member.id, member]))
    let { registered } = state.disks
    if (opcode === OPCODE.forgetMember) {
      members.delete(node)
      registered = registered.filter((each) => each.node !== node)
    } else if (opcode === OPCODE.registerDisk) {
      const isFirst = registered.every((each) => each.node !== node)
      if (isFirst && registered.length < MEMBERS_MAX) registered = [...registered, { node, disk: fields[0] }]
    } else if (!fields.includes('') && (members.has(node) || members.size < MEMBERS_MAX))
      members.set(node, { id: node, peer: fields[0], client: fields[1] })
    state.members = { kind: 'members', all: [...members.values()] }
    state.disks = { kind: 'disks', registered }
    state.touch(state.members)
    state.touch(state.disks)
  }

  #raise(level: number): void {
    this.state.level = Math.max(this.state.level, level)
  }
}
