import type { X509Certificate } from 'node:crypto'
import { connect, Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls'
import { NOBODY, type NodeId } from '../../../raft/index.js'
import { connectTo } from '../../platform/dns/socket-target.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { parseAddress } from '../../platform/net/address.js'
import { certificateIn, keySelectorOf } from '../../platform/tls/certificate-names.js'
import type { CredentialFiles, Credentials } from '../../platform/tls/credential-files.js'
import { tlsOptionsOf } from '../../platform/tls/tls-options.js'
import { EMPTY_PEER_DIRECTORY, type Hello, type Receiver } from './hello.js'
import { certificateProblem, KEY_REVOKED, type PeerCertificate, senderProblem } from './peer-certificate.js'

/** The TLS server name is arbitrary, because peers are identified by the node in their certificates. */
export const SERVER_NAME = 'node.lockkeeper'
export const PEER_PROTOCOL = 'lockkeeper-peer'

/**
 * Authenticates peers by their certificates, each of which names a node and its cluster. If this node has no
 * credential files, it uses plain TCP and trusts its peers.
 */
export class PeerIdentity {
  readonly files: CredentialFiles | undefined
  readonly #keys = new Map<Socket, string>()
  #receiver: Receiver
  #used: { readonly credentials: Credentials; readonly context: SecureContext } | undefined

  constructor(files: CredentialFiles | undefined, clusterId: string) {
    this.files = files
    this.#receiver = { clusterId, self: NOBODY, peerDirectory: EMPTY_PEER_DIRECTORY }
  }

  /** With TLS, the socket fails unless the node at 'host:port' proves that it is `peer`. */
  connect(address: string, peer: NodeId): Socket {
    // An address from the log may be malformed, and `connect` would throw.
    if (parseAddress(address) === undefined)
      return new Socket().destroy(new Error('the address is not host:port'))
    const socket = connectTo(address, connect)
    if (this.files === undefined) return socket
    const secure: Socket = connectTls({
      socket,
      secureContext: this.#contextOf(this.files.current()),
      servername: SERVER_NAME,
      ALPNProtocols: [PEER_PROTOCOL],
      // Set explicitly, because an environment variable can change the default.
      rejectUnauthorized: true,
      checkServerIdentity: (_, { raw }) => {
        const shown = summaryOf(certificateIn(raw))
        const problem = certificateProblem(shown, peer, this.#receiver) ?? this.#track(secure, shown)
        return problem === undefined ? undefined : new Error(problem)
      },
    })
    return secure
  }

  #contextOf(credentials: Credentials): SecureContext {
    if (credentials !== this.#used?.credentials) {
      const context = createSecureContext({ ...tlsOptionsOf(credentials), minVersion: 'TLSv1.3' })
      this.#used = { credentials, context }
    }
    return this.#used.context
  }

  /**
   * Returns why the connection's certificate is refused for the sender of `hello`, or undefined. An accepted
   * connection is closed if its key is revoked later.
   */
  admit({ certificate, socket }: AcceptedConnection, hello: Hello): string | undefined {
    if (this.files === undefined) return undefined
    if (certificate === undefined) return 'it has shown no certificate'
    const shown = summaryOf(certificate)
    return senderProblem(shown, hello, this.#receiver) ?? this.#track(socket, shown)
  }

  /** Closes the connections whose keys are revoked now. `PeerTable` disconnects a node that was removed. */
  update(receiver: Receiver): void {
    this.#receiver = receiver
    const { revoked } = receiver.peerDirectory
    for (const [socket, key] of this.#keys) if (revoked?.has(key)) socket.destroy(new Error(KEY_REVOKED))
  }

  #track(socket: Socket, { key }: PeerCertificate): undefined {
    this.#keys.set(socket, key)
    socket.once('close', () => this.#keys.delete(socket))
  }
}

function summaryOf(certificate: X509Certificate): PeerCertificate {
  return { names: certificate.subjectAltName, key: keySelectorOf(certificate) }
}
