import type { PortConnection } from './connection.js'

type BufferUse = Pick<PortConnection, 'user' | 'bufferedBytes' | 'fillOrder'>

/**
 * The order in which connections are closed when the buffers of a port are full. Each one belongs to the user that has the most once
 * the earlier ones are closed. So data that is spread over many connections counts together.
 *
 * `reservedBytes` of each connection don't count, and one that has no more is left out: a user may need many connections.
 */
export function closingOrder<Connection extends BufferUse>(
  connections: Iterable<Connection>,
  reservedBytes: number,
): Connection[] {
  const byUser = new Map<string, Excess<Connection>[]>()
  for (const connection of connections) {
    const bytes = connection.bufferedBytes - reservedBytes
    if (bytes <= 0) continue
    if (!byUser.has(connection.user)) byUser.set(connection.user, [])
    byUser.get(connection.user)!.push({ connection, bytes })
  }
  const ranked: { readonly connection: Connection; readonly userBytes: number }[] = []
  for (const ofUser of byUser.values()) {
    let userBytes = ofUser.reduce((sum, { bytes }) => sum + bytes, 0)
    for (const { connection, bytes } of orderWithinUser(ofUser, userBytes)) {
      ranked.push({ connection, userBytes })
      userBytes -= bytes
    }
  }
  return ranked.sort((a, b) => b.userBytes - a.userBytes).map(({ connection }) => connection)
}

/** What a connection has beyond its reserved bytes. */
interface Excess<Connection> {
  readonly connection: Connection
  readonly bytes: number
}

/**
 * First the largest connections, which together have half of the data, in the order in which they filled. By size alone, a large message
 * that only passes through would come before a thousand smaller ones that stay.
 */
function orderWithinUser<Item extends Excess<BufferUse>>(ofUser: Item[], userBytes: number): Item[] {
  const descending = ofUser.sort((a, b) => b.bytes - a.bytes)
  let count = 0
  for (let bytes = 0; bytes < userBytes / 2; count++) bytes += descending[count]!.bytes
  const largest = descending.slice(0, count).sort((a, b) => a.connection.fillOrder - b.connection.fillOrder)
  return [...largest, ...descending.slice(count)]
}
