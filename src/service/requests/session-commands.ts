import { isDeepStrictEqual } from 'node:util'
import type { Command, OpenSession } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type ClientIdentity, principalOf } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'

/** `key` is the session key as the client chose it, before `boundKey` is applied. */
export function openingOf(
  { key, ttlMs, label }: Pick<OpenSession, 'key' | 'label' | 'ttlMs'>,
  identity: ClientIdentity,
): OpenSession {
  const principal = principalOf(identity)
  return { op: 'openSession', key: boundKey(key, principal.name), ttlMs, label, principal }
}

/**
 * Returns the command that resumes a session for a client that has reconnected. This is a renewal, unless the
 * client's roles have changed. Then the session is opened again with the same key, which replaces its roles.
 */
export function resumptionOf(
  { id, key }: SessionCredentials,
  identity: ClientIdentity,
  { sessions, at }: ReadonlyMachine,
): Command {
  const bound = boundKey(key, identity.name)
  const known = sessions.get(id)
  // Only an open session may be opened again. For an expired one, that would create a new session.
  const isOpen = known?.key === bound && known.expiry.at > at
  const isSame = !isOpen || isDeepStrictEqual(known.principal, principalOf(identity))
  return isSame ? { op: 'keepAlive', session: id, key: bound } : openingOf({ ...known, key }, identity)
}
