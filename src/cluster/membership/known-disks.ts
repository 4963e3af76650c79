import type { NodeId } from '../../../raft/index.js'
import type { IdentityStore } from '../../replica/ports/identity-store.js'
import type { PeerDirectory } from '../transport/index.js'

/**
 * The disk of each peer: the one in the log, or else the one that the peer first connected with, which is saved before anything is
 * received from it. A member's disk gets into the log only when all members have been connected once. Until then, this is how an
 * emptied disk is distinguished from that of the node that has acknowledged something to this one (fault 17).
 */
export class KnownDisks {
  readonly #logged: PeerDirectory['disks']
  readonly #identity: IdentityStore
  /** By member. */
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

  /** A member connects. Resolves when its disk is saved, before which it must not be accepted; undefined if it is known. */
  meet(member: NodeId, disk: number): Promise<void> | undefined {
    if (this.get(member) !== undefined) return this.#saving.get(member)
    const { facts } = this.#identity
    const saved = this.#identity.save({ ...facts, peerDisks: [...facts.peerDisks, { member, disk }] })
    const done = saved.then(() => void this.#saving.delete(member))
    this.#saving.set(member, done)
    return done
  }
}
