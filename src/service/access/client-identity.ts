import type { Principal } from '../../machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../machine/commands/generated.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { RefusalError } from '../../protocol/refusal.js'

/** The identity of a client, and how it has shown it. */
export interface ClientIdentity extends Principal {
  /** SHA-256 of a static token, as hex; empty for other credentials. */
  readonly tokenHash: string
}

/** A client without a credential. */
export const ANONYMOUS: ClientIdentity = { name: '', roles: [], tokenHash: '' }

/** Made once: thousands of streams may have the same token. */
const REVOKED = new RefusalError('UNAUTHENTICATED', 'this token has been revoked')

/** `UNAUTHENTICATED` if the client has shown a static token that is revoked by now. */
export function revocationOf(
  { name, tokenHash }: ClientIdentity,
  { access }: Pick<ReadonlyMachine, 'access'>,
): RefusalError | undefined {
  return tokenHash === '' || access.rules.userOfToken(tokenHash) === name ? undefined : REVOKED
}

/** What the log has of it. Codecs recognize the constant for clients without a credential. */
export function principalOf({ name, roles }: ClientIdentity): Principal {
  return name === '' && roles.length === 0 ? DEFAULT_PRINCIPAL : { name, roles }
}
