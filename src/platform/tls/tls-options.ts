import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { type Credentials, MIN_VERSION } from './credential-files.js'

/** For a node. Without renegotiation, the identity of the other end can't change. */
export function tlsOptionsOf({ ca, cert, key }: Credentials): SecureContextOptions {
  return { ca, cert, key, minVersion: MIN_VERSION, secureOptions: constants.SSL_OP_NO_RENEGOTIATION }
}
