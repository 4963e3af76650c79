import { isDeepStrictEqual } from 'node:util'
import type { Command, OpenSession } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type ClientIdentity, principalOf } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'

/** `key`: as the client has chosen it. */
export function openingOf(
  { key, ttlMs, label }: Pick<OpenSession, 'key' | 'label' | 'ttlMs'>,
  identity: ClientIdentity,
): OpenSession {
  const principal = principalOf(identity)
  return { op: 'openSession', key: boundKey(key, principal.name), ttlMs, label, principal }
}

/**
 * Renews a session for a client that has connected again. If its credential has other roles by now, the session is
 * opened again with its own key, which replaces them.
 */
export function resumptionOf(
  { id, key }: SessionCredentials,
  identity: ClientIdentity,
  { sessions, at }: ReadonlyMachine,
): Command {
  const bound = boundKey(key, identity.name)
  const known = sessions.get(id)
  // A session that is over would be replaced by a new one.
  const isOpen = known?.key === bound && known.expiry.at > at
  const isSame = !isOpen || isDeepStrictEqual(known.principal, principalOf(identity))
  return isSame ? { op: 'keepAlive', session: id, key: bound } : openingOf({ ...known, key }, identity)
}
