import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Argument, type Command, Option } from 'commander'
import { identityOf, otherCluster } from '../../client/connection/cluster-identity.js'
import { createConnector } from '../../client/connection/connector.js'
import { LockkeeperError } from '../../client/index.js'
import type { KnownCluster } from '../../client/ports.js'
import { LOG_LEVELS, PROFILE_MS_MAX } from '../../platform/debugging.js'
import { messageOf } from '../../platform/error-message.js'
import { numberOf } from '../../platform/member-id.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption, logLevel } from '../options.js'
import { duration, nodeNumber } from '../parsers.js'
import { type Report, rowsOf, statusJson } from '../printing/cluster.js'
import { summaryOf } from '../printing/cluster-text.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError } from '../printing/print.js'
import { askAll } from './status.js'

const REPLY_MS_MAX = 15_000

const EXIT_CODES = exitCodesOfConnecting({
  0: 'done for all nodes',
  69: 'no node answered, or some did not: it is done for the others',
  78: 'a node does not allow profiles',
})

const HELP = `
Examples:
  lockkeeper debug bundle incident-17
  lockkeeper debug log-level debug

They need the permission "admin", and work without a leader.

${EXIT_CODES}`

const BUNDLE_HELP = `
Examples:
  lockkeeper debug bundle incident-17
  lockkeeper debug bundle slow --node 2 --profile 10s

It has no private keys, tokens or environment variables. It has addresses, and
the log may have names of locks and clients: read it before you share it.
A profile pauses the node, and needs "clients.mayProfile: true" in its
configuration. Chrome DevTools and speedscope open it.

${EXIT_CODES}`

const LOG_LEVEL_HELP = `
Examples:
  lockkeeper debug log-level debug --node 2
  lockkeeper debug log-level info

${EXIT_CODES}`

interface DebugFlags {
  readonly node?: number
  /** The duration of the CPU profile in ms. */
  readonly profile?: number
}

export function addDebug(program: Command): void {
  const debug = program
    .command('debug')
    .summary('collect a support bundle, or change the log level')
    .description('Helps to find out what is wrong with running nodes.')
    .addHelpText('after', HELP)
  debug
    .command('bundle')
    .summary('save what is needed to examine a problem')
    .description(
      'Saves the status of the cluster, and the metrics, configuration and newest log lines of each node.',
    )
    .argument('<directory>', 'a directory to create')
    .option('--profile <duration>', 'also take a CPU profile, for this long', duration(1, PROFILE_MS_MAX))
    .addOption(onlyNodeOption())
    .addOption(connectOption())
    .addHelpText('after', BUNDLE_HELP)
    .action(saveBundle)
  debug
    .command('log-level')
    .summary('change the log level of running nodes')
    .description('Changes the log level of nodes until they are restarted.')
    .addArgument(new Argument('<level>', 'the new level').choices(LOG_LEVELS).argParser(logLevel))
    .addOption(onlyNodeOption())
    .addOption(connectOption())
    .addHelpText('after', LOG_LEVEL_HELP)
    .action(setLogLevel)
}

function onlyNodeOption(): Option {
  return new Option('--node <id>', 'only this node (default: all)').argParser(nodeNumber)
}

async function saveBundle(
  directory: string,
  { node, profile = 0 }: DebugFlags,
  self: Command,
): Promise<void> {
  const connector = createConnector()
  const reports = await askAll(connector, addressesOf(self))
  const nodes = nodesIn(reports, addressesOf(self), node)
  await writeDirectory(directory, { 'status.json': JSON.stringify(statusJson(reports), undefined, 2) })
  await forEachNode(nodes, async ({ id, address, expected }) => {
    const request = { nodeId: id, profileMs: profile }
    const found = await connector.call(address, 'getDiagnostics', request, profile + REPLY_MS_MAX, expected)
    const own = join(directory, `node-${numberOf(id)}`)
    await writeDirectory(own, {
      'config.json': found.config,
      'metrics.txt': found.metrics,
      'log.jsonl': found.log,
      ...(profile > 0 && { 'cpu.cpuprofile': found.cpuProfile }),
    })
    return `saved in ${own}`
  })
  connector.close()
}

async function setLogLevel(level: string, { node }: DebugFlags, self: Command): Promise<void> {
  const connector = createConnector()
  const nodes = nodesIn(await askAll(connector, addressesOf(self)), addressesOf(self), node)
  await forEachNode(nodes, async ({ id, address, expected }) => {
    const { previousLevel } = await connector.call(
      address,
      'setLogLevel',
      { nodeId: id, level },
      REPLY_MS_MAX,
      expected,
    )
    return `the log level is ${level}, and was ${previousLevel}`
  })
  connector.close()
}

interface DebuggedNode {
  readonly id: number
  readonly address: string
  readonly expected: KnownCluster | undefined
}

/** Returns all members, or just node `only`, each with the address at which it answered. */
function nodesIn(all: readonly Report[], given: readonly string[], only: number | undefined): DebuggedNode[] {
  const [own] = all.flatMap((each) =>
    'status' in each && given.includes(each.address) ? identityOf(each.status) : [],
  )
  // An address that the user did not give may lead to another cluster, so check its identity.
  const expectedAt = (address: string): KnownCluster | undefined =>
    given.includes(address) ? undefined : own
  const reports = all.filter(
    (each) => !('status' in each && otherCluster(expectedAt(each.address), identityOf(each.status))),
  )
  const rows = rowsOf(reports)
  const nodes = rows.flatMap(({ id, address }) => {
    const answered = [...reports]
      .reverse()
      .find((report) => 'status' in report && report.status.nodeId === id)
    const at = answered?.address ?? address
    return id === undefined ? [] : { id, address: at, expected: expectedAt(at) }
  })
  if (nodes.length === 0) throw new CliError(EXIT.unavailable, summaryOf(reports, rows))
  const chosen = nodes.filter(({ id }) => only === undefined || numberOf(id) === only)
  if (chosen.length === 0)
    throw new CliError(EXIT.usage, `the cluster has no node ${only}; see "lockkeeper status"`)
  return chosen
}

/**
 * Calls `act` for all nodes and prints the results. A failure sets the exit code, but does not stop the other
 * calls.
 */
async function forEachNode(
  nodes: readonly DebuggedNode[],
  act: (node: DebuggedNode) => Promise<string>,
): Promise<void> {
  const results = await Promise.allSettled(nodes.map(act))
  for (const [index, result] of results.entries()) {
    const number = numberOf(nodes[index]!.id)
    if (result.status === 'fulfilled') print(`Node ${number}: ${result.value}.`)
    else if (result.reason instanceof LockkeeperError) {
      printError(`node ${number}: ${result.reason.message}`)
      process.exitCode = exitCodeOf(result.reason) ?? EXIT.unavailable
    } else throw result.reason
  }
}

async function writeDirectory(directory: string, files: Readonly<Record<string, string>>): Promise<void> {
  try {
    await mkdir(directory, { mode: 0o700 })
    for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text)
  } catch (error) {
    throw new CliError(EXIT.fatal, `the bundle can't be saved: ${messageOf(error)}; name a new directory`)
  }
}
