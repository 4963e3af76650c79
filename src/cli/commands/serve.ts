import type { Command } from 'commander'
import type { NodeConfig } from '../../platform/config/config.js'
import type { LogLevel } from '../../platform/log/logger.js'
import { isLoopback, parseAddress } from '../../platform/net/address.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, logLevelOption, nodeOption } from '../options.js'
import { exitCodes } from '../printing/help.js'

const HELP = `
Examples:
  lockkeeper serve --config cluster-configs/three.yaml --node 1

When the node accepts connections, it prints a line with the word "ready" on
stdout. Its log is written to stderr, one JSON object per line. To stop it
without failed requests, send SIGTERM or SIGINT.

It never creates a cluster. A node with an empty data directory waits: for
"lockkeeper init" or "lockkeeper restore" if the cluster is new, and for
"lockkeeper members add" if only the node is.

A node whose data is damaged or missing rejoins by itself: it moves what is left
to "quarantine" in its data directory, and receives the data from other nodes.

Other machines can connect only if the configuration names certificates for the
node (see "lockkeeper certs"), or with --insecure.

${exitCodes({
  0: 'stopped by a signal',
  66: 'a certificate is missing or invalid',
  70: 'the node could not start, or stopped itself: see stderr',
  78: 'the configuration is invalid, or this node runs elsewhere',
})}`

interface ServeFlags {
  readonly config: string
  readonly node: number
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
    .option('--insecure', 'without TLS, although other machines can connect')
    .addOption(logLevelOption('info'))
    .addHelpText('after', HELP)
    .action(async ({ config: file, node, insecure = false, logLevel }: ServeFlags) => {
      const { listenAddresses, loadNodeConfig } = await import('../../platform/config/config.js')
      const config = loadNodeConfig(file, node)
      if (!insecure && config.tls === undefined)
        assertPrivate({
          ...listenAddresses(config),
          admin: config.admin,
          redis: config.redis && (config.listen?.redis ?? config.redis),
        })
      const { runNode } = await import('../serving/node.js')
      await runNode(config, logLevel)
    })
}

/**
 * Throws unless all addresses are loopback. Without TLS, anyone who can connect can read and change
 * everything.
 */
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
