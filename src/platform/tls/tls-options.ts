import { constants } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { type Credentials, MIN_VERSION } from './credential-files.js'

/** An option of OpenSSL 3.2 that Node.js has no name for. */
const NO_RX_CERTIFICATE_COMPRESSION = 2 ** 34
/** For the key exchange. Some versions of OpenSSL also offer `ffdhe8192`, with which one hello takes 200 ms. */
const GROUPS = ['X25519MLKEM768', 'X25519', 'P-256', 'P-384', 'P-521']
let supportedGroups: string | undefined

/** For a node. The other side learns that it must neither renegotiate nor compress certificates. */
export function tlsOptionsOf({ ca, cert, key }: Credentials) {
  const secureOptions = constants.SSL_OP_NO_RENEGOTIATION + NO_RX_CERTIFICATE_COMPRESSION
  supportedGroups ??= GROUPS.filter(isSupported).join(':')
  return { ca, cert, key, minVersion: MIN_VERSION, secureOptions, ecdhCurve: supportedGroups } as const
}

function isSupported(group: string): boolean {
  try {
    createSecureContext({ ecdhCurve: group })
    return true
  } catch {
    return false
  }
}
