import { isIP } from 'node:net'

/** `srv:_service._tcp.domain`: the hosts and ports in the SRV records of that name (RFC 2782). */
const SRV_ADDRESS = /^srv:(_[\w-]+\._tcp\.([\w.-]+))$/

/** The name to ask for SRV records; undefined if the address is not of that form. */
export function srvNameOf(address: string): string | undefined {
  return SRV_ADDRESS.exec(address)?.[1]
}

/**
 * The host of `host:port`, without brackets. Of an SRV address, the domain: certificates are checked against what the user wrote,
 * because the targets in the records can be forged (RFC 6125).
 */
export function hostOf(address: string): string {
  return (
    SRV_ADDRESS.exec(address)?.[2] ?? address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1')
  )
}

/** Of `host:port`. */
export function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1))
}

/** What a client names in its TLS handshake (SNI). That can't be an IP address, or end with a dot. */
export function serverNameOf(address: string): string {
  const host = hostOf(address)
  return isIP(host) === 0 ? host.replace(/\.$/, '') : 'node.lockkeeper'
}
