import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import {
  DEFAULT_CLIENTS,
  DEFAULT_STORAGE,
  DEFAULT_TIMING,
  type NodeConfig,
} from '../../platform/config/config.js'
import type { LogLevel } from '../../platform/log/logger.js'
import { type Address, isLoopback, isWildcard, parseAddress } from '../../platform/net/address.js'
import { ListenError } from '../../platform/net/listen.js'
import { freeAddresses, isFree } from '../local-cluster/free-ports.js'
import { printError } from '../printing/print.js'
import { ADMIN_PORT_OFFSET, PEER_PORT_OFFSET, REDIS_PORT_OFFSET } from './dev-ports.js'
import { runNode } from './node.js'

/** A failed start is retried, because parallel tests may pick the same free port. */
const FREE_PORT_ATTEMPTS = 3
const PORT_MAX = 65_535

/**
 * Runs a cluster of one node, as `runNode` does. Port 0 chooses free ports. Without `data`, the directory is
 * temporary.
 */
export function runDevNode(
  address: Address,
  data: string | undefined,
  logLevel: LogLevel,
  tokensFromClock = false,
): Promise<void> {
  const directory = data ?? temporaryDirectory()
  if (!isLoopback(address))
    printError(
      `warning: this node has no TLS and no access control, so anybody who reaches it at ${address.host} can take and release every lock`,
    )
  const run = (config: NodeConfig): Promise<void> => {
    const moved = onHost(config, address)
    const page = isWildcard(address) ? config.admin : moved.admin
    // Print the URL on its own line, because scripts parse the admin address from the ready line.
    return runNode({ ...moved, tokensFromClock }, logLevel, `lockkeeper: web page at http://${page}\n`)
  }
  return address.port === 0 ? runOnFreePorts(directory, run) : runOnPort(address.port, directory, run)
}

type DevRun = (config: NodeConfig) => Promise<void>

/** Moves all ports to the host of `address`, except the peer port, which no other node needs. */
function onHost(config: NodeConfig, address: Address): NodeConfig {
  const moved = (own: string): string => `${address.host}:${parseAddress(own)!.port}`
  const ports = { client: moved(config.client), redis: config.redis && moved(config.redis) }
  // For a wildcard host, listen there but announce the loopback addresses, because clients can't connect to a
  // wildcard.
  const changes = { admin: moved(config.admin!), ...(isWildcard(address) ? { listen: ports } : ports) }
  return { ...config, ...changes, nodes: config.nodes.map((node) => ({ ...node, ...changes })) }
}

/** Starts without the Redis port if that is unavailable, because most users don't need it. */
async function runOnPort(port: number, data: string, run: DevRun): Promise<void> {
  const redisPort = port + REDIS_PORT_OFFSET
  const hasRedis = redisPort <= PORT_MAX && (await isFree(redisPort))
  if (!hasRedis)
    printError(
      `port ${redisPort} is not available, so this node serves no Redis clients; for them, choose another --port`,
    )
  await run(devConfig(port, data, hasRedis))
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-dev-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Picks free ports in advance, because a node needs its addresses before it listens. */
async function runOnFreePorts(data: string, run: DevRun): Promise<void> {
  for (let attempt = 1; ; attempt++)
    try {
      return await run(configAt(await freeAddresses(4), data))
    } catch (error) {
      if (!(error instanceof ListenError) || attempt === FREE_PORT_ATTEMPTS) throw error
    }
}

/** Returns the equivalent of cluster-configs/dev.yaml. */
export function devConfig(clientPort: number, data: string, hasRedis = true): NodeConfig {
  const addresses = [0, PEER_PORT_OFFSET, ADMIN_PORT_OFFSET, ...(hasRedis ? [REDIS_PORT_OFFSET] : [])].map(
    (offset) => `127.0.0.1:${clientPort + offset}`,
  )
  return configAt(addresses, data)
}

function configAt([client, peer, admin, redis]: readonly string[], data: string): NodeConfig {
  const own = { id: 1, peer: peer!, client: client!, admin: admin!, redis, data: resolve(data) }
  return {
    ...own,
    clusterId: 'dev',
    nodes: [own],
    joins: false,
    timing: DEFAULT_TIMING,
    storage: DEFAULT_STORAGE,
    clients: DEFAULT_CLIENTS,
    metricsPrefixes: [],
  }
}
