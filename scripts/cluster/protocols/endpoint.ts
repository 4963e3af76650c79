import { connect, type Socket } from 'node:net'
import { connect as connectSecurely, type SecureContext } from 'node:tls'
import { hostOf, portOf } from '../../../src/platform/dns/names.js'
import { clientCredentials } from '../../../src/platform/tls/credential-files.js'

/** Where a client connects, and as whom. */
export interface Endpoint {
  readonly address: string
  /** The TTL of its sessions, leases and keys. */
  readonly ttlMs: number
  /** The directory of its certificates. Without one, it does not use TLS. */
  readonly tls?: string
  readonly token?: string
}

export function authorizationOf({ token }: Endpoint): string {
  return token === undefined ? '' : `Bearer ${token}`
}

export function socketTo({ address, tls }: Endpoint): Socket {
  const target = { host: hostOf(address), port: portOf(address) }
  return (
    tls ? connectSecurely({ ...target, secureContext: secureContextOf(tls) }) : connect(target)
  ).setNoDelay()
}

const contexts = new Map<string, SecureContext>()

export function secureContextOf(directory: string): SecureContext {
  const context = contexts.get(directory) ?? clientCredentials(directory).current().context
  contexts.set(directory, context)
  return context
}
