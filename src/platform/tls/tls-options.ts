import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { type Credentials, MIN_VERSION } from './credential-files.js'

/** Returns a node's TLS options. Renegotiation is disabled, so that the remote identity cannot change. */
export function tlsOptionsOf({ ca, cert, key }: Credentials): SecureContextOptions {
  return { ca, cert, key, minVersion: MIN_VERSION, secureOptions: constants.SSL_OP_NO_RENEGOTIATION }
}
