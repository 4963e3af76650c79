import type { ConfiguredNode } from '../../platform/config/config.js'
import { isLoopback, isWildcard, parseAddress } from '../../platform/net/address.js'

export interface AdminNode {
  readonly id: number
  readonly url: string
}

/** Returns the configured nodes whose admin port a browser can reach. */
export function adminNodesOf(nodes: readonly ConfiguredNode[]): AdminNode[] {
  return nodes.flatMap(({ id, admin, peer, client, tls }) => {
    const address = parseAddress(admin ?? '')
    if (address === undefined) return []
    // Skip a remote node's loopback address, which would lead to the browser's own machine.
    if (isLoopback(address) && !isLoopback(parseAddress(peer)!)) return []
    // If the port listens on all interfaces, use the host of the client address.
    const host = isWildcard(address) ? parseAddress(client)!.host : address.host
    return [{ id, url: `${tls === undefined ? 'http' : 'https'}://${host}:${address.port}` }]
  })
}

/** Returns the origins of these nodes' web pages, including `localhost` for a loopback address. */
export function originsOf(nodes: readonly AdminNode[]): ReadonlySet<string> {
  return new Set(
    nodes.flatMap(({ url }) => {
      const { origin, protocol, hostname, port } = new URL(url)
      const isOwn = isLoopback({ host: hostname, port: 0 })
      return isOwn ? [origin, new URL(`${protocol}//localhost:${port}`).origin] : [origin]
    }),
  )
}

/**
 * Returns the CORS headers that let another node's page call this node, so that the page keeps working if its
 * own node fails. Other origins get none.
 */
export function sharingHeaders(
  origins: ReadonlySet<string>,
  origin: string | undefined,
): Record<string, string> {
  if (origin === undefined || !origins.has(origin)) return {}
  return {
    vary: 'origin',
    'access-control-allow-origin': origin,
    // Lets the browser send a client certificate.
    'access-control-allow-credentials': 'true',
    'access-control-allow-headers': 'authorization, content-type, connect-timeout-ms',
    'access-control-max-age': '600',
  }
}

export function hostNamesOf(nodes: readonly ConfiguredNode[]): ReadonlySet<string> {
  const addresses = nodes.flatMap(({ peer, client, admin = '' }) => [peer, client, admin])
  return new Set(addresses.flatMap((address) => parseAddress(address)?.host.toLowerCase() ?? []))
}
