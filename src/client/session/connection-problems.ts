import { oneLine, trustProblem } from '../../platform/tls/certificate-chain.js'
import type { ClientCredentials } from '../../platform/tls/credential-files.js'

/** How gRPC reports a node that ends a connection on purpose. */
const ENDED = /Bandwidth exhausted or memory limit exceeded/
/** A node refuses a certificate after the client's side of the handshake is done, and without an alert. */
const CLOSED_AFTER_HANDSHAKE = /Failed to connect|(read|write) (ECONNRESET|EPIPE)/
/** OpenSSL's reasons for not trusting a node. */
const UNTRUSTED = /self.signed certificate|certificate signature failure|unable to (get|verify)/

/** What gRPC says of a failed connection, with what the client knows of its own certificates. */
export function explained(details: string, credentials: ClientCredentials | undefined): string {
  if (UNTRUSTED.test(details))
    return `${details}; the authority of the node's certificate is not in the ca.crt of this client`
  const chain = credentials?.current().chain
  const isClosed = CLOSED_AFTER_HANDSHAKE.test(details)
  if (chain !== undefined && chain.expiresMs < Date.now() && (isClosed || ENDED.test(details)))
    return `the certificate of this client, or its authority, expired at ${new Date(chain.expiresMs).toISOString()}; renew it`
  if (ENDED.test(details)) return 'the node has ended the connection; its log says why'
  if (chain === undefined || !isClosed) return details
  const issuer = oneLine(chain.certificates[0]!.issuer)
  const cause = trustProblem(chain) ?? `see the log of the node, and check that "${issuer}" is in its ca.crt`
  return `${details}; the node may have refused the certificate of this client: ${cause}`
}
