/**
 * Records which disk each node has. A node that comes back with an empty disk, or with another node's disk,
 * must not vote as the member it was (fault 17).
 */
import type { CommandReply, RegisterDisk } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached, refuse } from '../commands/refusals.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { RegisteredDisk } from '../records/generated.js'

const ACCEPTED: CommandReply = { kind: 'accepted' }

export class Disks implements Bookkeeping {
  readonly kind = 'disks'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  revision = 0
  readonly #dirtyRecords: ChangeTracker<Disks>
  readonly #byNode = new Map<number, number>()

  constructor(dirtyRecords: ChangeTracker<Disks>) {
    this.#dirtyRecords = dirtyRecords
  }

  get all(): ReadonlyMap<number, number> {
    return this.#byNode
  }

  get registered(): readonly RegisteredDisk[] {
    return [...this.#byNode].map(([node, disk]) => ({ node, disk }))
  }

  register({ node, disk }: RegisterDisk): CommandReply {
    const known = this.#byNode.get(node)
    if (known === disk) return ACCEPTED
    if (known !== undefined) return refuse('INVALID', `node ${node} was here before, on another disk`)
    if (this.#byNode.size >= LIMITS.membersMax)
      return limitReached('members', LIMITS.membersMax, 'remove some first')
    this.#change(() => this.#byNode.set(node, disk))
    return ACCEPTED
  }

  forget(node: number): void {
    if (this.#byNode.has(node)) this.#change(() => this.#byNode.delete(node))
  }

  restore(disks: readonly RegisteredDisk[]): void {
    for (const { node, disk } of disks) this.#byNode.set(node, disk)
    this.isRecorded = true
  }

  #change(change: () => void): void {
    this.#dirtyRecords.touch(this)
    this.revision++
    change()
  }
}
