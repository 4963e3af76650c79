/** Decides which peer certificates a node accepts. The real and the simulated transport share this code. */
import type { NodeId } from '../../../raft/index.js'
import { numberOf } from '../../platform/member-id.js'
import { nodeSelector, nodesIn, otherNodeProblem } from '../../platform/tls/certificate-names.js'
import { type Hello, mayBeAhead, type Receiver } from './hello.js'

export interface PeerCertificate {
  /** The subject alternative names, as Node.js formats them. */
  readonly names: string | undefined
  /** The revocation selector of the certificate's key. */
  readonly key: string
}

export const KEY_REVOKED = 'the key in its peer certificate is revoked: give that node a new certificate'

/**
 * Returns why the certificate is not accepted for `peer`, or undefined if it is. Both ends of a connection
 * check this.
 */
export function certificateProblem(
  { names, key }: PeerCertificate,
  peer: NodeId,
  { clusterId, peerDirectory }: Receiver,
): string | undefined {
  return peerDirectory.revoked?.has(key) ? KEY_REVOKED : otherNodeProblem(names, clusterId, numberOf(peer))
}

/**
 * Returns why the sender's certificate is refused, if it is. Removing a node does not revoke a certificate
 * that several nodes share.
 */
export function senderProblem(
  certificate: PeerCertificate,
  hello: Hello,
  receiver: Receiver,
): string | undefined {
  const removal = nodesIn(certificate.names).length === 1 ? removalProblem(hello, receiver) : undefined
  return certificateProblem(certificate, hello.from, receiver) ?? removal
}

/**
 * Returns why the sender is refused as a removed node, if it is. A sender with a newer configuration is
 * accepted, because it may have been added again, and this node may have no other way to learn that.
 */
export function removalProblem(hello: Hello, receiver: Receiver): string | undefined {
  const node = numberOf(hello.from)
  if (!receiver.peerDirectory.revoked?.has(nodeSelector(node))) return undefined
  if (hello.purpose === 'replication' && mayBeAhead(hello, receiver)) return undefined
  return `node ${node} is not a member, and its certificates are revoked: stop it, or add it with "lockkeeper members add"`
}
