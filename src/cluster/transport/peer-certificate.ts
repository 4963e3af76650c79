/** Which certificates of peers a node accepts, for the real transport and the simulated one. */
import type { NodeId } from '../../../raft/index.js'
import { numberOf } from '../../platform/member-id.js'
import { nodeSelector, nodesIn, otherNodeProblem } from '../../platform/tls/certificate-names.js'
import { type Hello, mayBeAhead, type Receiver } from './hello.js'

/** What TLS has proven about the other end of a connection. */
export interface PeerCertificate {
  /** The alternative names of its subject, as Node.js writes them. */
  readonly names: string | undefined
  /** The selector of its key. */
  readonly key: string
}

export const KEY_REVOKED = 'the key in its peer certificate is revoked: give that node a new certificate'

/** Why this certificate is not accepted as that of `peer`, whichever end has opened the connection. */
export function certificateProblem(
  { names, key }: PeerCertificate,
  peer: NodeId,
  { clusterId, peerDirectory }: Receiver,
): string | undefined {
  return peerDirectory.revoked?.has(key) ? KEY_REVOKED : otherNodeProblem(names, clusterId, numberOf(peer))
}

/** Why the sender of this hello is refused for its certificate. One that several nodes share outlasts the removal of each. */
export function senderProblem(
  certificate: PeerCertificate,
  hello: Hello,
  receiver: Receiver,
): string | undefined {
  const removal = nodesIn(certificate.names).length === 1 ? removalProblem(hello, receiver) : undefined
  return certificateProblem(certificate, hello.from, receiver) ?? removal
}

/** A removed number may have been added again, and its node may be the only one from which this node can learn that. */
export function removalProblem(hello: Hello, receiver: Receiver): string | undefined {
  const node = numberOf(hello.from)
  if (!receiver.peerDirectory.revoked?.has(nodeSelector(node))) return undefined
  if (hello.purpose === 'replication' && mayBeAhead(hello, receiver)) return undefined
  return `node ${node} is not a member, and its certificates are revoked: stop it, or add it with "lockkeeper members add"`
}
