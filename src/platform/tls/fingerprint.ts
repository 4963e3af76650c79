import { createHash, type KeyObject } from 'node:crypto'

/** The SHA-256 of a public key (SubjectPublicKeyInfo in DER), as hex. */
export function fingerprintOf(key: KeyObject): string {
  return createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('hex')
}
