import { unquoted } from '../platform/input/text.js'
import { plainToken, readTokenFile } from '../platform/input/tokens.js'
import type { BearerToken } from './options.js'
import { GrpcConnector } from './session/grpc-connector.js'

/** Connects with these credentials, or with those of the environment: see `ConnectOptions`. Throws a `CredentialsError`. */
export function createConnector(tls?: string, token?: BearerToken): GrpcConnector {
  return new GrpcConnector(tls, bearerTokenOf(token))
}

/** A blank token is passed on as it is, and refused: it must not come to mean "without a token". */
export function bearerTokenOf(given: BearerToken | undefined): BearerToken {
  if (typeof given === 'function') return async () => plainToken(await given())
  if (given !== undefined) return plainToken(given) || given
  const { LOCKKEEPER_AUTH_TOKEN_FILE: file = '', LOCKKEEPER_AUTH_TOKEN: token = '' } = process.env
  return unquoted(file) === '' ? bearerTokenOf(token) : () => readTokenFile(file)
}
