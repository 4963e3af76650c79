import type { NodeId } from '../../../raft/index.js'
import type { IdentityStore } from '../../replica/ports/identity-store.js'
import type { PeerDirectory } from '../transport/index.js'

/**
 * The disk id of each peer. It comes from the log, or else from the peer's first hello, and is then saved
 * before anything else is received from that peer. The saved id reveals an emptied disk before the log has
 * registered the original one (fault 17).
 */
export class KnownDisks {
  readonly #logged: PeerDirectory['disks']
  readonly #identity: IdentityStore
  readonly #saving = new Map<NodeId, Promise<void>>()

  constructor(logged: PeerDirectory['disks'], identity: IdentityStore) {
    this.#logged = logged
    this.#identity = identity
  }

  get(node: NodeId): number | undefined {
    return (
      this.#logged.get(node) ?? this.#identity.facts.peerDisks.find(({ member }) => member === node)?.disk
    )
  }

  /**
   * Saves the disk id of a connecting member, which must not be accepted until the promise resolves. Returns
   * undefined if an id is already saved.
   */
  meet(member: NodeId, disk: number): Promise<void> | undefined {
    if (this.get(member) !== undefined) return this.#saving.get(member)
    const { facts } = this.#identity
    const saved = this.#identity.save({ ...facts, peerDisks: [...facts.peerDisks, { member, disk }] })
    const done = saved.then(() => void this.#saving.delete(member))
    this.#saving.set(member, done)
    return done
  }
}
