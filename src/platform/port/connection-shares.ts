import { ANONYMOUS_USER, type PortConnection } from './connection.js'

/** Of the connections, the part that those without a credential can take from other users. Every new one with TLS begins like that. */
const ANONYMOUS_PART = 1 / 8

/**
 * The connection that must make room for a new one of `user`, even if it has calls: the newest of the user with the most. Undefined if `user`
 * would then have more than that one. `connections`: all that count towards the limit that is reached, oldest first.
 */
export function displacedBy<Connection extends Pick<PortConnection, 'user'>>(
  user: string,
  connections: readonly Connection[],
): Connection | undefined {
  const counts = new Map<string, number>()
  let most = 0
  let newest: Connection | undefined
  for (const connection of connections) {
    const count = (counts.get(connection.user) ?? 0) + 1
    counts.set(connection.user, count)
    if (count < most) continue
    most = count
    newest = connection
  }
  const own = counts.get(user) ?? 0
  if (user === ANONYMOUS_USER && own >= connections.length * ANONYMOUS_PART) return undefined
  return own + 1 < most ? newest : undefined
}
