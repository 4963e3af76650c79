import type { LogIndex, NodeId } from '../../../raft/index.js'
import type { LoggedDisks } from '../../replica/logged-disks.js'
import type { IdentityStore } from '../../replica/ports/identity-store.js'
import type { Replica } from '../../replica/replica.js'
import type { Hello, PeerTransport } from '../transport/index.js'
import { saveMembers, saveSender } from './contacts.js'
import type { Directory } from './directory.js'
import type { DiskRegistration } from './disk-registration.js'
import type { DurableIndexGossip } from './durable-index-gossip.js'
import type { FeatureLevel } from './feature-level.js'
import { type Fencing, noteMember } from './fencing.js'
import type { KnownDisks } from './known-disks.js'
import { knownFoundingId, saveFoundingId } from './known-founding-id.js'
import { lossInHello } from './loss-in-hello.js'
import type { MembershipService } from './membership.js'

export interface MembershipReconcilerParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status' | 'machine' | 'hasAppliedTerm'>
  readonly identity: IdentityStore
  readonly transport: Pick<PeerTransport, 'update'>
  readonly directory: Directory
  readonly membership: MembershipService
  readonly featureLevel: FeatureLevel
  readonly fencing: Fencing
  readonly diskRegistration: DiskRegistration
  readonly loggedDisks: LoggedDisks
  readonly knownDisks: KnownDisks
  readonly durableIndexGossip: DurableIndexGossip
  /**
   * Called when the members, their addresses or disks, the revocations or the feature level change, so that
   * clients can be notified.
   */
  readonly onMembers: () => void
  readonly onFailed: (error: unknown) => void
}

/**
 * Reacts whenever the cluster may have changed: updates this node's peer directory, registers its disk, and
 * cleans up after interrupted operations.
 */
export class MembershipReconciler {
  readonly #parts: MembershipReconcilerParts

  constructor(parts: MembershipReconcilerParts) {
    this.#parts = parts
  }

  /** Call this when the state machine has applied an entry, or was replaced by a peer's snapshot. */
  onApplied(): void {
    const { replica, identity, directory, onMembers, onFailed } = this.#parts
    if (!directory.refresh()) return
    saveFoundingId(replica.machine, identity).catch(onFailed)
    this.#updatePeers()
    onMembers()
    this.onTermApplied()
  }

  onStatus(): void {
    const { self, replica, identity, membership, onFailed } = this.#parts
    membership.onStatus()
    this.onApplied()
    this.announce()
    // Update the peers in any case, because which of them are accepted depends on whether there is a leader.
    this.#updatePeers()
    noteMember(self, replica.status, identity).catch(onFailed)
  }

  /**
   * Does the work that must wait until all entries of earlier terms are applied, because until then the
   * machine may lack committed changes.
   */
  onTermApplied(): void {
    const { self, replica, identity, directory, membership, fencing, onFailed } = this.#parts
    membership.forgetRemovedMembers()
    this.announce()
    if (replica.hasAppliedTerm && directory.isMember && !fencing.isFencedOff)
      saveMembers(self, directory.members(), identity).catch(onFailed)
  }

  onHello(hello: Hello, isAccepted: boolean): void {
    const { self, replica, identity, fencing, onFailed } = this.#parts
    const foundingId = knownFoundingId(replica.machine, identity)
    const { awaitedAfter } = replica.machine.founding
    const own = { ...replica.status, self, disk: identity.facts.disk, foundingId, awaitedAfter }
    const loss = lossInHello(hello, own)
    // The contact is saved first, because the repair after a loss needs it.
    if (isAccepted || loss !== undefined) saveSender(hello, identity).catch(onFailed)
    if (loss !== undefined) fencing.onShown(hello.from, loss.reason, loss.fenceReason)
  }

  /** Call this after each step of Raft, with the index up to which the committed log is on disk. */
  onStepped(durableIndex: LogIndex): void {
    const { membership, loggedDisks, fencing, durableIndexGossip } = this.#parts
    membership.onStepped()
    if (loggedDisks.refresh()) {
      this.#updatePeers()
      fencing.onNews()
    }
    durableIndexGossip.onPersisted(durableIndex)
  }

  announce(): void {
    this.#parts.fencing.onNews()
    this.#parts.featureLevel.onNews()
    this.#parts.diskRegistration.onNews()
  }

  #updatePeers(): void {
    const { replica, identity, transport, directory, knownDisks, durableIndexGossip } = this.#parts
    transport.update({
      ...directory.forPeers(),
      disks: knownDisks,
      foundingId: knownFoundingId(replica.machine, identity),
      durableIndexes: durableIndexGossip.byPeer,
    })
  }
}
