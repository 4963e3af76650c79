import type { NodeConfig } from '../platform/config/config.js'
import { credentialsOf } from '../platform/credentials.js'
import type { GatewaySetup } from '../platform/gateway-control.js'
import type { JwtVerifier } from '../platform/jwt/verifier.js'
import type { LineLogger } from '../platform/log/logger.js'
import type { ConnectionLimits } from '../platform/net/accepted-connection.js'
import { type ConnectionsByPort, connectionLimits, descriptorsMax } from '../platform/net/descriptors.js'
import type { CredentialFiles } from '../platform/tls/credential-files.js'
import { connectionsMaxOf, type GatewayLimits, gatewayLimitsOf } from '../protocol/node-limits.js'
import { ConnectionMemory } from './admission/connection-memory.js'
import type { CoreLink } from './admission/core-link.js'
import { CallRelay } from './admission/relay.js'
import { credentialReader } from './credentials.js'
import { collectEarly } from './early-collection.js'
import { closeFilesIn } from './inherited-files.js'

export interface GatewayParts {
  readonly config: NodeConfig
  readonly relay: CallRelay
  /** The certificates that this node shows to clients; undefined without TLS. */
  readonly credentials: CredentialFiles | undefined
  readonly jwt: JwtVerifier | undefined
  readonly connectionsMax: ConnectionsByPort
  /** The memory limit of the client ports. The admin port is exempt. */
  readonly memory: ConnectionMemory
  readonly limits: GatewayLimits
  readonly logger: LineLogger
  /** Runs a dynamic import, and tells the core not to mistake the pause for a hang. */
  readonly load: <Code>(load: () => Promise<Code>) => Promise<Code>
}

/** Rejects with a `CredentialsError`. */
export async function gatewayParts(
  { config, memoryBytesMax, inheritedDirectory }: GatewaySetup,
  link: CoreLink,
  { logger, load }: Pick<GatewayParts, 'logger' | 'load'>,
): Promise<GatewayParts> {
  if (inheritedDirectory !== undefined) closeFilesIn(inheritedDirectory)
  const jwt = config.jwt && new (await import('../platform/jwt/verifier.js')).JwtVerifier(config.jwt, logger)
  collectEarly(memoryBytesMax)
  const limits = gatewayLimitsOf(memoryBytesMax)
  const credentials = credentialsOf(config, 'client', logger)
  const clientsMax =
    config.clients.connectionsMax || connectionsMaxOf(memoryBytesMax, credentials !== undefined)
  return {
    config,
    jwt,
    relay: new CallRelay(link, credentialReader(jwt, logger), limits),
    credentials,
    connectionsMax: connectionLimits(descriptorsMax(), clientsMax),
    memory: new ConnectionMemory(memoryBytesMax),
    limits,
    logger,
    load,
  }
}

export function clientLimits({ limits, connectionsMax: { clients } }: GatewayParts): ConnectionLimits {
  return {
    ...limits.clients,
    connectionsMax: clients,
    connectionsPerAddressMax: Math.ceil(clients * (3 / 4)),
  }
}
