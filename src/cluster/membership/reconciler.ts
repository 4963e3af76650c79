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
  /** The members, their addresses or disks, the revocations, or the feature level has changed: clients must be notified. */
  readonly onMembers: () => void
  /** The identity facts can't be saved. */
  readonly onFailed: (error: unknown) => void
}

/**
 * What a node does by itself whenever the cluster may have changed: it updates its peer directory, registers its disk, and completes
 * what an interrupted operation has left.
 */
export class MembershipReconciler {
  readonly #parts: MembershipReconcilerParts

  constructor(parts: MembershipReconcilerParts) {
    this.#parts = parts
  }

  /** The state machine has applied an entry, or was replaced by a peer's snapshot. */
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
    // Which peers are accepted depends on whether there is a leader.
    this.#updatePeers()
    noteMember(self, replica.status, identity).catch(onFailed)
  }

  /** Everything that was committed before this term has been applied: what is missing now was not done, and is not just late. */
  onTermApplied(): void {
    const { self, replica, identity, directory, membership, fencing, onFailed } = this.#parts
    membership.forgetRemovedMembers()
    this.announce()
    if (replica.hasAppliedTerm && directory.isMember && !fencing.isFencedOff)
      saveMembers(self, directory.members(), identity).catch(onFailed)
  }

  /** Another node wants to connect to this one. */
  onHello(hello: Hello, isAccepted: boolean): void {
    const { self, replica, identity, fencing, onFailed } = this.#parts
    const foundingId = knownFoundingId(replica.machine, identity)
    const { awaitedAfter } = replica.machine.founding
    const own = { ...replica.status, self, disk: identity.facts.disk, foundingId, awaitedAfter }
    const loss = lossInHello(hello, own)
    // The contact is saved first, because the repair that follows a report needs it.
    if (isAccepted || loss !== undefined) saveSender(hello, identity).catch(onFailed)
    if (loss !== undefined) fencing.onShown(hello.from, loss.reason, loss.fenceReason)
  }

  /** This node has the committed log on disk up to here. To be called after each step of Raft. */
  onStepped(durableIndex: LogIndex): void {
    const { membership, loggedDisks, fencing, durableIndexGossip } = this.#parts
    membership.onStepped()
    if (loggedDisks.refresh()) {
      this.#updatePeers()
      fencing.onNews()
    }
    durableIndexGossip.onPersisted(durableIndex)
  }

  /** A peer has reported its version, or something above has changed. */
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
