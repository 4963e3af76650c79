import type { Principal } from '../../machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../machine/commands/generated.js'
import { CERTIFICATE_REVOKED, RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'

export interface ClientIdentity extends Principal {
  /** The SHA-256 of the client's static token in hex, or empty for other credentials. */
  readonly tokenHash: string
  /** The revocation selectors that match the client's certificate, if it has one. */
  readonly selectors?: readonly string[]
}

export const ANONYMOUS: ClientIdentity = { name: '', roles: [], tokenHash: '' }

/** These errors are shared, because thousands of streams may be refused at once. */
const REVOKED = new RefusalError('UNAUTHENTICATED', 'this token has been revoked')
const SHUT_OUT = new RefusalError('UNAUTHENTICATED', CERTIFICATE_REVOKED)

/** Returns an `UNAUTHENTICATED` refusal if the client's static token or certificate has been revoked. */
export function revocationOf(
  { name, tokenHash, selectors }: ClientIdentity,
  { replica, directory }: Pick<ServiceContext, 'replica' | 'directory'>,
): RefusalError | undefined {
  if (selectors?.some((selector) => directory.revoked.has(selector))) return SHUT_OUT
  return tokenHash === '' || replica.machine.access.rules.userOfToken(tokenHash) === name
    ? undefined
    : REVOKED
}

/**
 * Returns the part of an identity that goes into the log. Anonymous clients get a shared constant, which
 * codecs recognize.
 */
export function principalOf({ name, roles }: ClientIdentity): Principal {
  return name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles }
}
