/** The protocols of format 0 can't be served, because today's give the same numbers other meanings. They are recognised, to say so. */

const STEPS = 'see "Upgrading from format 0" in the changelog'

export const OLD_CLIENT = `this client uses the contract of an earlier version, whose fields have other numbers: upgrade the client library, or regenerate the client from lockkeeper.proto; ${STEPS}`

export const OLD_PEER = `the other end speaks HTTP/2, as nodes of an earlier version do: upgrade all nodes together (${STEPS}), or check that no client port is given as a peer address`

/** Field 1 as a number. That was the version of the protocol, and is a message today. */
const VERSION_TAG = 1 << 3

/** `firstTag`: of an encoded hello. Encoders write fields in the order of their numbers. */
export function isOldHello(firstTag: number): boolean {
  return firstTag === VERSION_TAG
}

/** `start`: the first five bytes from a peer. Nodes of format 0 used gRPC: a client begins with a preface, a server with settings. */
export function isOldPeer(start: Buffer): boolean {
  const isSettings = start[0] === 0 && start[1] === 0 && start[3] === 4 && start[4] === 0
  return isSettings || start.toString('latin1') === 'PRI *'
}
