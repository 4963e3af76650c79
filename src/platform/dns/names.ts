import { isIP } from 'node:net'

/**
 * Matches `srv:_service._tcp.domain`, which stands for the hosts and ports in that name's SRV records (RFC
 * 2782).
 */
const SRV_ADDRESS = /^srv:(_[\w-]+\._tcp\.([\w.-]+))$/

/** Returns the DNS name of an `srv:` address, or undefined for other addresses. */
export function srvNameOf(address: string): string | undefined {
  return SRV_ADDRESS.exec(address)?.[1]
}

/**
 * Returns the host of `host:port` without brackets, or the domain of an SRV address. Certificates are checked
 * against that domain, because the host names in SRV records can be forged (RFC 6125).
 */
export function hostOf(address: string): string {
  return (
    SRV_ADDRESS.exec(address)?.[2] ?? address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1')
  )
}

export function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1))
}

/** Returns the TLS server name (SNI), which must not be an IP address or end with a dot. */
export function serverNameOf(address: string): string {
  const host = hostOf(address)
  return isIP(host) === 0 ? host.replace(/\.$/, '') : 'node.lockkeeper'
}
