import type { X509Certificate } from 'node:crypto'
import { connect, Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls'
import type { NodeId } from '../../../raft/index.js'
import { connectTo } from '../../platform/dns/socket-target.js'
import { numberOf } from '../../platform/member-id.js'
import { parseAddress } from '../../platform/net/address.js'
import { otherNodeProblem } from '../../platform/tls/certificate-names.js'
import type { CredentialFiles, Credentials } from '../../platform/tls/credential-files.js'
import { tlsOptionsOf } from '../../platform/tls/tls-options.js'

/** Any valid host name: peers are recognized by the node in their certificates, not by their addresses. */
const SERVER_NAME = 'node.lockkeeper'
/** For ALPN. */
export const PEER_PROTOCOL = 'lockkeeper-peer'

/**
 * How peers prove who they are: each certificate names a node and its cluster. Without files of this node's own, peers
 * use plain TCP, and are believed.
 */
export class PeerIdentity {
  readonly files: CredentialFiles | undefined
  readonly #clusterId: string
  #used: { readonly credentials: Credentials; readonly context: SecureContext } | undefined

  constructor(files: CredentialFiles | undefined, clusterId: string) {
    this.files = files
    this.#clusterId = clusterId
  }

  /** With TLS, the socket fails unless the node at 'host:port' proves that it is `peer`. */
  connect(address: string, peer: NodeId): Socket {
    // It may come from the log, and `connect` would throw.
    if (parseAddress(address) === undefined)
      return new Socket().destroy(new Error('the address is not host:port'))
    const socket = connectTo(address, connect)
    if (this.files === undefined) return socket
    return connectTls({
      socket,
      secureContext: this.#contextOf(this.files.current()),
      servername: SERVER_NAME,
      ALPNProtocols: [PEER_PROTOCOL],
      // The default depends on an environment variable.
      rejectUnauthorized: true,
      checkServerIdentity: (_, { subjectaltname }) => {
        const problem = otherNodeProblem(subjectaltname, this.#clusterId, numberOf(peer))
        return problem === undefined ? undefined : new Error(problem)
      },
    })
  }

  #contextOf(credentials: Credentials): SecureContext {
    if (credentials !== this.#used?.credentials) {
      const context = createSecureContext({ ...tlsOptionsOf(credentials), minVersion: 'TLSv1.3' })
      this.#used = { credentials, context }
    }
    return this.#used.context
  }

  /** Why a client with this certificate is not `peer`; undefined if it is. */
  problemOf(certificate: X509Certificate | undefined, peer: NodeId): string | undefined {
    if (this.files === undefined) return undefined
    return otherNodeProblem(certificate?.subjectAltName, this.#clusterId, numberOf(peer))
  }
}
