/**
 * The addresses of the members. Raft knows which nodes are members. Their addresses are here, so that every node gets
 * them from the log, a checkpoint or a snapshot, and can send them to its clients.
 */
import type { CommandReply, ForgetMember, Refused, SetMemberAddresses } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached } from '../commands/refusals.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { MemberAddresses } from '../records/generated.js'

const ACCEPTED: CommandReply = { kind: 'accepted' }

/** One record for all: with a record for each, the key of a removed member could come back. */
export class Members implements Bookkeeping {
  readonly kind = 'members'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  /** Counts the changes. */
  revision = 0
  readonly #dirtyRecords: ChangeTracker<Members>
  readonly #byId = new Map<number, MemberAddresses>()

  constructor(dirtyRecords: ChangeTracker<Members>) {
    this.#dirtyRecords = dirtyRecords
  }

  get(id: number): MemberAddresses | undefined {
    return this.#byId.get(id)
  }

  get all(): readonly MemberAddresses[] {
    return [...this.#byId.values()]
  }

  /** A repetition changes nothing; other addresses replace the old ones. */
  setAddresses({ node, peer, client }: SetMemberAddresses): CommandReply {
    const known = this.#byId.get(node)
    if (known?.peer === peer && known.client === client) return ACCEPTED
    const noRoom = this.#checkRoom(known)
    if (noRoom !== undefined) return noRoom
    this.#change(() => this.#byId.set(node, { id: node, peer, client }))
    return ACCEPTED
  }

  /** Also accepted for an unknown node. */
  forget({ node }: ForgetMember): CommandReply {
    if (this.#byId.has(node)) this.#change(() => this.#byId.delete(node))
    return ACCEPTED
  }

  /** As they were recorded. */
  restore(members: readonly MemberAddresses[]): void {
    for (const member of members) this.#byId.set(member.id, member)
    this.isRecorded = true
  }

  #change(change: () => void): void {
    this.#dirtyRecords.touch(this)
    this.revision++
    change()
  }

  #checkRoom(known: MemberAddresses | undefined): Refused | undefined {
    if (known !== undefined || this.#byId.size < LIMITS.membersMax) return undefined
    return limitReached('members', LIMITS.membersMax, 'remove some first')
  }
}
