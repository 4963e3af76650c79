/**
 * The addresses of the members. Raft knows only which nodes are members. The addresses are replicated here,
 * so that every node can pass them on to its clients.
 */
import type { CommandReply, ForgetMember, Refused, SetMemberAddresses } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached } from '../commands/refusals.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { MemberAddresses } from '../records/generated.js'

const ACCEPTED: CommandReply = { kind: 'accepted' }

/**
 * All members share one record. With a record each, a returning member would reuse the key of a deleted
 * record, which is not allowed.
 */
export class Members implements Bookkeeping {
  readonly kind = 'members'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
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

  /** Idempotent. New addresses replace the old ones. */
  setAddresses({ node, peer, client }: SetMemberAddresses): CommandReply {
    const known = this.#byId.get(node)
    if (known?.peer === peer && known.client === client) return ACCEPTED
    const noRoom = this.#checkRoom(known)
    if (noRoom !== undefined) return noRoom
    this.#change(() => this.#byId.set(node, { id: node, peer, client }))
    return ACCEPTED
  }

  forget({ node }: ForgetMember): CommandReply {
    if (this.#byId.has(node)) this.#change(() => this.#byId.delete(node))
    return ACCEPTED
  }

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
