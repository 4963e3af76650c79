import { isIPv6 } from 'node:net'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { LogLevel } from '../../platform/log/logger.js'
import { parseAddress } from '../../platform/net/address.js'
import { logLevelOption } from '../options.js'
import { wholeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { ADMIN_PORT_OFFSET } from '../serving/dev-ports.js'

const HELP = `
Examples:
  lockkeeper dev
  lockkeeper lock hello -- echo "only me"          in another terminal
  lockkeeper dev --port 0 --temporary              for tests; prints its ports
  lockkeeper dev --host 0.0.0.0                    in a container

Data is durable, but there is no second node: not for production.

${exitCodes({
  0: 'stopped by a signal',
  70: 'the node could not start, or stopped itself: see stderr',
})}`

interface DevFlags {
  readonly host: string
  readonly port: number
  readonly data: string
  readonly temporary?: true
  readonly tokensFromClock?: true
  readonly logLevel: LogLevel
}

export function addDev(program: Command): void {
  program
    .command('dev')
    .summary('run a single-node cluster for development')
    .description('Runs a cluster of one node in the foreground, without a configuration file.')
    .option(
      '--port <port>',
      'port for clients; the port for peers is 100 higher, and that for Redis clients 300; 0: any free ports',
      wholeNumber(0, 65_535 - ADMIN_PORT_OFFSET),
      7101,
    )
    .option(
      '--host <host>',
      'where it listens; 0.0.0.0 lets other containers and machines connect',
      hostName,
      '127.0.0.1',
    )
    .option('--data <directory>', 'data directory', './data/dev')
    .addOption(new Option('--temporary', 'use a new data directory, and delete it at exit').conflicts('data'))
    .option(
      '--tokens-from-clock',
      'with new data, take the first token from the clock, so that it exceeds those of earlier runs',
    )
    .addOption(logLevelOption('warn'))
    .addHelpText('after', HELP)
    .action(async ({ host, port, data, temporary, tokensFromClock, logLevel }: DevFlags) => {
      const { runDevNode } = await import('../serving/dev-node.js')
      await runDevNode({ host, port }, temporary ? undefined : data, logLevel, tokensFromClock)
    })
}

function hostName(typed: string): string {
  const host = isIPv6(typed) ? `[${typed}]` : typed
  if (parseAddress(`${host}:1`) === undefined)
    throw new InvalidArgumentError('Give a name or an IP address, and the port with --port.')
  return host
}
