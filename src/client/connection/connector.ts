import { anchored } from '../../platform/input/paths.js'
import { unquoted } from '../../platform/input/text.js'
import { plainToken, readTokenFile } from '../../platform/input/tokens.js'
import { CredentialsError } from '../../platform/tls/credential-files.js'
import { RefusedError } from '../errors.js'
import type { BearerToken, ConnectOptions } from '../options.js'
import { processConnections } from './connections.js'
import { NodeConnector } from './node-connector.js'

/**
 * The environment supplies the missing settings: see `ConnectOptions`. Throws a `CredentialsError`, or a
 * `RefusedError` for an unknown protocol.
 */
export function createConnector(
  tls = process.env.LOCKKEEPER_TLS ?? '',
  token?: BearerToken,
  protocol?: ConnectOptions['protocol'],
  connections = processConnections,
): NodeConnector {
  // The error does not quote the value, which may contain a private key.
  if (typeof tls !== 'string')
    throw new CredentialsError(
      "tls is not a string; give the directory with ca.crt, tls.crt and tls.key, or '' for no TLS",
    )
  return new NodeConnector({
    connections,
    credentials: tls === '' ? undefined : connections.credentialsIn(tls),
    token: bearerTokenOf(token),
    isGrpcForced: isGrpc(protocol),
  })
}

export function isGrpc(given: string | undefined): boolean {
  const written = String(given ?? process.env.LOCKKEEPER_PROTOCOL ?? '')
  const protocol = unquoted(written).toLowerCase()
  if (protocol === '' || protocol === 'auto' || protocol === 'grpc') return protocol === 'grpc'
  const source = given === undefined ? 'LOCKKEEPER_PROTOCOL' : 'protocol'
  throw new RefusedError('INVALID', `${source} is ${JSON.stringify(written)}; give 'auto' or 'grpc'`)
}

/**
 * Returns the given token, or the environment's. A whitespace-only token is not trimmed, because '' would
 * mean "no token".
 */
export function bearerTokenOf(given: BearerToken | undefined): BearerToken {
  if (typeof given === 'function') return async () => plainToken(await given())
  if (given !== undefined) return plainToken(given) || given
  const file = tokenFileOfEnvironment()
  return file === '' ? bearerTokenOf(process.env.LOCKKEEPER_AUTH_TOKEN ?? '') : () => readTokenFile(file)
}

export function tokenFileOfEnvironment(): string {
  const file = process.env.LOCKKEEPER_AUTH_TOKEN_FILE ?? ''
  return unquoted(file) === '' ? '' : anchored(file)
}
