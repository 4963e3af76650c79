import type { NodeConfig } from '../platform/config/config.js'
import { credentialsOf } from '../platform/credentials.js'
import type { GatewaySetup } from '../platform/gateway-control.js'
import type { LineLogger } from '../platform/log/logger.js'
import { type ConnectionsByPort, connectionLimits, descriptorsMax } from '../platform/net/descriptors.js'
import type { CredentialFiles } from '../platform/tls/credential-files.js'
import type { CoreLink } from './core-link.js'
import { credentialReader } from './credentials.js'
import { closeFilesIn } from './inherited-files.js'
import { callsMaxWithin } from './limits.js'
import { CallRelay } from './relay.js'

/** What all ports of a gateway share. */
export interface GatewayParts {
  readonly config: NodeConfig
  readonly relay: CallRelay
  /** The certificates that this node shows to clients; undefined without TLS. */
  readonly credentials: CredentialFiles | undefined
  readonly connectionsMax: ConnectionsByPort
  /** The core restarts a gateway whose resident memory exceeds this. */
  readonly memoryBytesMax: number
  readonly logger: LineLogger
  /** Runs a dynamic import. Meanwhile, the core does not take a silent gateway for hung. */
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
  return {
    config,
    relay: new CallRelay(link, credentialReader(jwt, logger), callsMaxWithin(memoryBytesMax)),
    credentials: credentialsOf(config, 'client', logger),
    connectionsMax: connectionLimits(descriptorsMax(), config.clients.connectionsMax),
    memoryBytesMax,
    logger,
    load,
  }
}
