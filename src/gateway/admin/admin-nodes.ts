import type { ConfiguredNode } from '../../platform/config/config.js'
import { isLoopback, isWildcard, parseAddress } from '../../platform/net/address.js'

/** A node whose port for operators a browser can reach. */
export interface AdminNode {
  readonly id: number
  /** For example `http://10.0.0.1:7301`. */
  readonly url: string
}

/** Those of the configuration file that have such a port. */
export function adminNodesOf(nodes: readonly ConfiguredNode[]): AdminNode[] {
  return nodes.flatMap(({ id, admin, peer, client, tls }) => {
    const address = parseAddress(admin ?? '')
    if (address === undefined) return []
    // On another machine, the loopback address of a node leads to the browser's own machine.
    if (isLoopback(address) && !isLoopback(parseAddress(peer)!)) return []
    // Where a node listens on all interfaces, its clients know a name for one of them.
    const host = isWildcard(address) ? parseAddress(client)!.host : address.host
    return [{ id, url: `${tls === undefined ? 'http' : 'https'}://${host}:${address.port}` }]
  })
}

/** Where the web pages of these nodes come from. People also open those on their own machine as `localhost`. */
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
 * The headers that let the page of one node read the responses of the others (CORS): so it outlives its own node. No other page gets them.
 */
export function sharingHeaders(
  origins: ReadonlySet<string>,
  origin: string | undefined,
): Record<string, string> {
  if (origin === undefined || !origins.has(origin)) return {}
  return {
    vary: 'origin',
    'access-control-allow-origin': origin,
    // Certificates of clients.
    'access-control-allow-credentials': 'true',
    'access-control-allow-headers': 'authorization, content-type, connect-timeout-ms',
    'access-control-max-age': '600',
  }
}

/** The names under which people know these nodes. */
export function hostNamesOf(nodes: readonly ConfiguredNode[]): ReadonlySet<string> {
  const addresses = nodes.flatMap(({ peer, client, admin = '' }) => [peer, client, admin])
  return new Set(addresses.flatMap((address) => parseAddress(address)?.host.toLowerCase() ?? []))
}
