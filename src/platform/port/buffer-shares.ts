import type { PortConnection } from './connection.js'

type BufferUse = Pick<PortConnection, 'user' | 'bufferedBytes' | 'fillOrder'>

/**
 * The order in which connections are closed when the buffers of a port are full. Each one belongs to the user that has the most once
 * the earlier ones are closed. So a user gains nothing by spreading its data over many connections.
 */
export function closingOrder<Connection extends BufferUse>(connections: Iterable<Connection>): Connection[] {
  const byUser = new Map<string, Connection[]>()
  for (const connection of connections) {
    if (!byUser.has(connection.user)) byUser.set(connection.user, [])
    byUser.get(connection.user)!.push(connection)
  }
  const ranked: { readonly connection: Connection; readonly userBytes: number }[] = []
  for (const ofUser of byUser.values()) {
    let userBytes = ofUser.reduce((bytes, { bufferedBytes }) => bytes + bufferedBytes, 0)
    for (const connection of orderWithinUser(ofUser, userBytes)) {
      ranked.push({ connection, userBytes })
      userBytes -= connection.bufferedBytes
    }
  }
  return ranked.sort((a, b) => b.userBytes - a.userBytes).map(({ connection }) => connection)
}

/**
 * Of the largest connections, which together have most of the data, the one that filled first. By size alone, a large message that
 * only passes through would come before a thousand smaller ones that stay.
 */
function orderWithinUser<Connection extends BufferUse>(
  ofUser: Connection[],
  userBytes: number,
): Connection[] {
  const descending = ofUser.sort((a, b) => b.bufferedBytes - a.bufferedBytes)
  let count = 0
  for (let bytes = 0; bytes < userBytes / 2; count++) bytes += descending[count]!.bufferedBytes
  return [...descending.slice(0, count).sort((a, b) => a.fillOrder - b.fillOrder), ...descending.slice(count)]
}
