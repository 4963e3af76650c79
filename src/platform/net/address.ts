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
 * Whether it stands for all interfaces of this machine: a server can listen on it, but other machines can't connect to
 * it.
 */
export function isWildcard({ host }: Address): boolean {
  return host === '0.0.0.0' || host === '[::]'
}

/** Whether only this machine can connect to it. */
export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || host === '[::1]' || /^127(\.\d+){3}$/.test(host)
}

/**
 * Where other nodes reach the port for clients of this one. If a container publishes that port on the loopback address of its host, they
 * can't use that address, and use the host at which they reach its port for peers.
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
