/**
 * A client may keep using a key after its renewal. Its directory therefore keeps the replaced certificates,
 * so that their keys can be revoked.
 */
import type { X509Certificate } from 'node:crypto'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { nodesIn } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES, pemOf } from '../../platform/tls/credential-files.js'
import { readCertificates, writeLike } from './credential-directory.js'

const REPLACED = 'replaced.crt'

export function isOfClient({ subjectAltName }: X509Certificate): boolean {
  return nodesIn(subjectAltName).length === 0
}

/**
 * Returns the unexpired replaced certificates, oldest first. Throws a `CliError` if their file is invalid.
 */
export function replacedCertificates(directory: string): X509Certificate[] {
  return existsSync(join(directory, REPLACED))
    ? readCertificates(directory, REPLACED).filter(isUnexpired)
    : []
}

/**
 * Adds a client's `current` certificate to its replaced ones. Call this before replacing it. The call is
 * idempotent.
 */
export function keepAsReplaced(directory: string, current: X509Certificate): void {
  if (!isOfClient(current)) return
  const earlier = replacedCertificates(directory).filter(({ raw }) => !raw.equals(current.raw))
  const kept = [...earlier, current].filter(isUnexpired)
  const path = join(directory, REPLACED)
  if (kept.length === 0) rmSync(path, { force: true })
  else writeLike(join(directory, CREDENTIAL_FILES.cert), path, pemOf(kept))
}

function isUnexpired({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) >= Date.now()
}
