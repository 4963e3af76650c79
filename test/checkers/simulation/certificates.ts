import { membersOf, NOBODY, type NodeId } from '../../../raft/index.js'
import type { PeerCertificate } from '../../../src/cluster/transport/peer-certificate.js'
import { numberOf } from '../../../src/platform/member-id.js'
import { nodeName, nodeSelector } from '../../../src/platform/tls/certificate-names.js'
import type { ClientIdentity } from '../../../src/service/access/client-identity.js'
import { CLUSTER_ID } from '../../../src/testing/simulated/simulated-transport.js'
import type { History } from './history.js'
import type { SimulatedNode } from './node.js'

/** The certificates on the machines of the nodes. Only the cryptography is left out. */
export class Certificates {
  readonly #byNumber = new Map<number, PeerCertificate>()
  #issued = 0

  readonly of = (id: NodeId): PeerCertificate => this.#byNumber.get(numberOf(id)) ?? this.renew(id)

  renew(id: NodeId): PeerCertificate {
    const key = `key:${`${++this.#issued}`.padStart(64, '0')}`
    const certificate = { names: `URI:${nodeName(CLUSTER_ID, numberOf(id))}`, key }
    this.#byNumber.set(numberOf(id), certificate)
    return certificate
  }

  /** A node never accepts a key that it knows as revoked. A member that follows another node accepts no removed one. */
  checkAccepted({ id, replica }: SimulatedNode, peer: NodeId, history: History): void {
    const { revocations } = replica.machine
    const { config, configCommitted, leader } = replica.status
    const members = membersOf(config)
    const isCurrent = configCommitted && members.includes(id) && leader !== NOBODY && leader !== peer
    const isRemoved = revocations.has(nodeSelector(numberOf(peer))) && !members.includes(peer)
    if (revocations.has(this.of(peer).key) || (isCurrent && isRemoved))
      history.broken('P12 access: a revoked certificate of a peer is accepted', { id, peer })
  }
}

/** A node that calls the others, in order to rejoin, shows a certificate with its number. */
export function withCertificate(identity: ClientIdentity): ClientIdentity {
  const [, node] = /^n(\d+)$/.exec(identity.name) ?? []
  return node === undefined ? identity : { ...identity, selectors: [nodeSelector(Number(node))] }
}
