export interface Address {
  readonly host: string
  readonly port: number
}

const HOST_AND_PORT = /^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9_.-]+):(\d{1,5})$/

/** Parses 'host:port' or '[::1]:port' with a port from 1 to 65535. Returns undefined for anything else. */
export function parseAddress(text: string): Address | undefined {
  const [, host, digits] = HOST_AND_PORT.exec(text) ?? []
  const port = Number(digits)
  return host !== undefined && port >= 1 && port <= 65_535 ? { host, port } : undefined
}

/**
 * True if the address means all interfaces. A server can listen on it, but other machines cannot connect to
 * it.
 */
export function isWildcard({ host }: Address): boolean {
  return host === '0.0.0.0' || host === '[::]'
}

export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || host === '[::1]' || /^127(\.\d+){3}$/.test(host)
}

/**
 * Returns the address at which other nodes reach this node's client port. If a container publishes that port
 * only on its host's loopback address, the host of the peer address is used instead.
 */
export function clientAddressForNodes(node: {
  readonly peer: string
  readonly client: string
  readonly listen?: { readonly client?: string | undefined } | undefined
}): string {
  const [peer, client, own] = [node.peer, node.client, node.listen?.client ?? node.client].map(parseAddress)
  if (peer === undefined || client === undefined || own === undefined) return node.client
  return isLoopback(client) && !isLoopback(peer) && !isLoopback(own)
    ? `${peer.host}:${own.port}`
    : node.client
}
