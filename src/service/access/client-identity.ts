import type { Principal } from '../../machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../machine/commands/generated.js'
import { CERTIFICATE_REVOKED, RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'

/** The identity of a client, and how it has shown it. */
export interface ClientIdentity extends Principal {
  /** SHA-256 of a static token, as hex; empty for other credentials. */
  readonly tokenHash: string
  /** The selectors that match the certificate of its connection, if that has one. */
  readonly selectors?: readonly string[]
}

/** A client without a credential. */
export const ANONYMOUS: ClientIdentity = { name: '', roles: [], tokenHash: '' }

/** Made once: thousands of streams may have the same token. */
const REVOKED = new RefusalError('UNAUTHENTICATED', 'this token has been revoked')
const SHUT_OUT = new RefusalError('UNAUTHENTICATED', CERTIFICATE_REVOKED)

/** `UNAUTHENTICATED` if the client has shown a static token or a certificate that is revoked by now. */
export function revocationOf(
  { name, tokenHash, selectors }: ClientIdentity,
  { replica, directory }: Pick<ServiceContext, 'replica' | 'directory'>,
): RefusalError | undefined {
  if (selectors?.some((selector) => directory.revoked.has(selector))) return SHUT_OUT
  return tokenHash === '' || replica.machine.access.rules.userOfToken(tokenHash) === name
    ? undefined
    : REVOKED
}

/** What the log has of it. Codecs recognize the constant for clients without a credential. */
export function principalOf({ name, roles }: ClientIdentity): Principal {
  return name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles }
}
