import { oneLine, trustProblem } from '../../platform/tls/certificate-chain.js'
import { MAY_BE_FULL } from '../errors.js'
import type { Destination } from './transport.js'

type OwnCredentials = Destination['credentials']

export const NOT_FOR_CLIENTS = "use the node's address for clients, not that for peers"
export const CLOSED_AT_ONCE = 'the new connection was closed'
const GIVE_TLS = 'give the directory of the certificates (the option tls, --tls or LOCKKEEPER_TLS)'

/** How gRPC reports a node that ends a connection on purpose. */
const ENDED = /Bandwidth exhausted or memory limit exceeded/
/**
 * Matches the symptoms of a refused client certificate: the node closes the connection after the handshake,
 * without a TLS alert.
 */
const CLOSED_EARLY = new RegExp(`${CLOSED_AT_ONCE}|Failed to connect|(read|write) (ECONNRESET|EPIPE)`)
const CLOSED_BEFORE_TLS = /disconnected before secure TLS connection/
/** OpenSSL's reasons for not trusting a node. */
const UNTRUSTED = /self.signed certificate|certificate signature failure|unable to (get|verify)/
const NODE_EXPIRED = /certificate has expired/
const NOT_TLS = /wrong version number|packet length too long/
const OTHER_ALPN = /no application protocol/
const TLS_ALERT = '\x15\x03'

/** Turns the error text of a failed connection attempt into a message with the likely cause and remedy. */
export function explained(details: string, credentials: OwnCredentials): string {
  if (UNTRUSTED.test(details))
    return `${details}; the authority of the node's certificate is not in the ca.crt of this client`
  if (NODE_EXPIRED.test(details))
    return 'the certificate of the node, or its authority, has expired; renew it, or check the clock'
  if (NOT_TLS.test(details)) return 'this client uses TLS, and that port does not'
  if (OTHER_ALPN.test(details))
    return `that port serves neither gRPC nor the native protocol; ${NOT_FOR_CLIENTS}`
  if (ENDED.test(details))
    return expiryOf(credentials) ?? 'the node has ended the connection; its log says why'
  if (CLOSED_BEFORE_TLS.test(details)) return `${details}; ${MAY_BE_FULL}`
  if (!CLOSED_EARLY.test(details)) return details
  if (credentials === undefined) return `${details}; if the node uses TLS, ${GIVE_TLS}; ${MAY_BE_FULL}`
  const { chain } = credentials
  if (chain === undefined) return `${details}; ${MAY_BE_FULL}`
  const issuer = oneLine(chain.certificates[0]!.issuer)
  const cause =
    trustProblem(chain) ??
    `see the log of the node, and check that "${issuer}" is in its ca.crt; ${MAY_BE_FULL}`
  return (
    expiryOf(credentials) ?? `${details}; the node may have refused the certificate of this client: ${cause}`
  )
}

export function endedProblem(credentials: OwnCredentials, error?: Error): string {
  return (
    expiryOf(credentials) ?? `the connection was closed${error === undefined ? '' : ` (${textOf(error)})`}`
  )
}

/**
 * Recognizes a wrong port by the first bytes of a server's reply. Returns undefined if the server may speak
 * gRPC.
 */
export function wrongPortProblem(reply: string): string | undefined {
  if (reply.startsWith(TLS_ALERT)) return `that port uses TLS; ${GIVE_TLS}`
  return reply.includes('not the peer protocol') ? NOT_FOR_CLIENTS : undefined
}

/** Returns the error's message, without the source file names that OpenSSL adds. */
export function textOf({ library, reason, message }: Error & { library?: string; reason?: string }): string {
  return library === undefined ? message : `TLS: ${reason}`
}

function expiryOf(credentials: OwnCredentials): string | undefined {
  const expiresMs = credentials?.chain?.expiresMs
  if (expiresMs === undefined || expiresMs >= Date.now()) return undefined
  return `the certificate of this client, or its authority, expired at ${new Date(expiresMs).toISOString()}; renew it`
}
