import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type Command, Option } from 'commander'
import { DEFAULT_CLIENTS, DEFAULT_STORAGE, DEFAULT_TIMING, type NodeConfig } from '../../platform/config.js'
import type { LogLevel } from '../../platform/logger.js'
import { ListenError } from '../../platform/port/index.js'
import { freeAddresses } from '../local-cluster/free-ports.js'
import { logLevelOption } from '../options.js'
import { wholeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { runNode } from '../running/node.js'

/** A single node has no peers, but listens for them. */
const PEER_PORT_OFFSET = 100
const ADMIN_PORT_OFFSET = 200
/** Tests that run in parallel may find the same port free. */
const FREE_PORT_ATTEMPTS = 3

const HELP = `
Examples:
  lockkeeper dev
  lockkeeper lock hello -- echo "only me"          in another terminal
  lockkeeper dev --port 0 --temporary              for tests; prints its ports

Data is durable, but there is no second node: not for production.

${exitCodes({
  0: 'stopped by a signal',
  70: 'the node could not start, or stopped itself: see stderr',
})}`

interface DevFlags {
  readonly port: number
  readonly data: string
  readonly temporary?: true
  readonly logLevel: LogLevel
}

export function addDev(program: Command): void {
  program
    .command('dev')
    .summary('run a single-node cluster for development')
    .description('Runs a cluster of one node in the foreground, without a configuration file.')
    .option(
      '--port <port>',
      'port for clients; the port for peers is 100 higher; 0: any free ports',
      wholeNumber(0, 65_535 - ADMIN_PORT_OFFSET),
      7101,
    )
    .option('--data <directory>', 'data directory', './data/dev')
    .addOption(new Option('--temporary', 'use a new data directory, and delete it at exit').conflicts('data'))
    .addOption(logLevelOption('warn'))
    .addHelpText('after', HELP)
    .action(async ({ port, data, temporary, logLevel }: DevFlags) => {
      const directory = temporary ? temporaryDirectory() : data
      if (port === 0) await runOnFreePorts(directory, logLevel)
      else await runNode(devConfig(port, directory), logLevel)
    })
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-dev-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** A node needs its addresses before it listens, so the system cannot choose them. */
async function runOnFreePorts(data: string, logLevel: LogLevel): Promise<void> {
  for (let attempt = 1; ; attempt++)
    try {
      return await runNode(configAt(await freeAddresses(3), data), logLevel)
    } catch (error) {
      if (!(error instanceof ListenError) || attempt === FREE_PORT_ATTEMPTS) throw error
    }
}

/** The same as cluster-configs/dev.yaml. */
export function devConfig(clientPort: number, data: string): NodeConfig {
  const addresses = [0, PEER_PORT_OFFSET, ADMIN_PORT_OFFSET].map(
    (offset) => `127.0.0.1:${clientPort + offset}`,
  )
  return configAt(addresses, data)
}

function configAt([client, peer, admin]: readonly string[], data: string): NodeConfig {
  const own = { id: 1, peer: peer!, client: client!, admin: admin!, data: resolve(data) }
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
