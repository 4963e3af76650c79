import { statSync } from 'node:fs'
import { type Command, Option } from 'commander'
import type { NodeConfig } from '../../platform/config/config.js'
import { parseBoolean } from '../../platform/input/text.js'
import type { LogLevel } from '../../platform/log/logger.js'
import { isLoopback, parseAddress } from '../../platform/net/address.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, logLevelOption, nodeOption } from '../options.js'
import { duration } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { printError } from '../printing/print.js'

/** A peer waits up to a second between two attempts to connect, and gives up each after two. */
const FOUND_AFTER_MS = 3_000
const FOUND_AFTER_MS_MAX = 3_600_000

const HELP = `
Examples:
  lockkeeper serve --config cluster-configs/three.yaml --node 1
  lockkeeper serve --config node-4.yaml --node 4 --join

When the node accepts connections, it prints a line with the word "ready" on
stdout. Its log is written to stderr, one JSON object per line. To stop it
without failed requests, send SIGTERM or SIGINT.

With --join, the node does not create a new cluster. Add it with "lockkeeper
members add". The option has no effect on a node that has data.
LOCKKEEPER_JOIN turns it on with any value, including "false".

Without --join, a node that has no data first looks for a cluster of its name,
and creates one only if it finds none. It cannot find nodes that are down, so
add --join once the cluster has run: "lockkeeper status" warns until then. With
--join-file, it is enough to create that file, and no restart is needed.

A node whose data is damaged or missing rejoins by itself: it moves what is left
to "quarantine" in its data directory, and receives the data from other nodes.

Other machines can connect only if the configuration names certificates for the
node (see "lockkeeper certs"), or with --insecure.

${exitCodes({
  0: 'stopped by a signal',
  66: 'a certificate is missing or invalid',
  70: 'the node could not start, or stopped itself: see stderr',
  78: 'the configuration is invalid',
})}`

interface ServeFlags {
  readonly config: string
  readonly node: number
  readonly join?: boolean
  readonly joinFile?: string
  /** In ms. */
  readonly foundAfter: number
  readonly insecure?: boolean
  readonly logLevel: LogLevel
}

export function addServe(program: Command): void {
  program
    .command('serve')
    .summary('run one node of a cluster')
    .description('Runs one node of a cluster in the foreground.')
    .addOption(configOption())
    .addOption(nodeOption())
    .addOption(new Option('--join', 'join an existing cluster').env('LOCKKEEPER_JOIN'))
    .addOption(new Option('--join-file <file>', 'as --join, if this file exists').env('LOCKKEEPER_JOIN_FILE'))
    .addOption(
      new Option('--found-after <duration>', 'how long to look for an existing cluster')
        .argParser(duration(0, FOUND_AFTER_MS_MAX))
        .env('LOCKKEEPER_FOUND_AFTER')
        .default(FOUND_AFTER_MS, '3s'),
    )
    .option('--insecure', 'without TLS, although other machines can connect')
    .addOption(logLevelOption('info'))
    .addHelpText('after', HELP)
    .hook('preAction', warnOfJoinVariable)
    .action(
      async ({
        config: file,
        node,
        join = false,
        joinFile,
        foundAfter,
        insecure = false,
        logLevel,
      }: ServeFlags) => {
        const { listenAddresses, loadNodeConfig } = await import('../../platform/config/config.js')
        const joins = (): boolean => join || (joinFile !== undefined && mayExist(joinFile))
        const config = { ...loadNodeConfig(file, node, joins()), wouldCreate: () => !joins() }
        if (!insecure && config.tls === undefined)
          assertPrivate({
            ...listenAddresses(config),
            admin: config.admin,
            redis: config.redis && (config.listen?.redis ?? config.redis),
          })
        const { runNode } = await import('../running/node.js')
        await runNode(config, logLevel, foundAfter)
      },
    )
}

/** A file that can't be checked counts as present, because a node that waits does less harm than a second cluster. */
function mayExist(file: string): boolean {
  try {
    return statSync(file, { throwIfNoEntry: false }) !== undefined
  } catch {
    return true
  }
}

/** Any value means to join. Units rely on that, and a node that read "false" as it looks could create a second cluster. */
function warnOfJoinVariable(serve: Command): void {
  if (serve.getOptionValueSource('join') === 'env' && parseBoolean(process.env.LOCKKEEPER_JOIN!) === false)
    printError('warning: LOCKKEEPER_JOIN means --join with any value; unset it to create a new cluster')
}

/** Without TLS, anyone who can connect to a node can read and change everything. */
function assertPrivate({
  client,
  peer,
  admin,
  redis,
}: Pick<NodeConfig, 'client' | 'peer' | 'admin' | 'redis'>): void {
  const addresses = [client, peer, admin, redis].filter((address) => address !== undefined)
  const open = addresses.find((address) => !isLoopback(parseAddress(address)!))
  if (open === undefined) return
  const remedy =
    'use an address of this machine alone (127.0.0.1), make certificates with "lockkeeper certs init" and set "tls" for each node, or write --insecure if the network is trusted'
  throw new CliError(
    EXIT.config,
    `other machines can connect to ${open}, and this node has no TLS: ${remedy}`,
  )
}
