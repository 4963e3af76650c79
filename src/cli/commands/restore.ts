import { createReadStream } from 'node:fs'
import { access, constants, stat } from 'node:fs/promises'
import type { Command } from 'commander'
import type { NodeConfig } from '../../platform/config/config.js'
import { DataError } from '../../platform/data-error.js'
import { messageOf } from '../../platform/error-message.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, nodeOption } from '../options.js'
import { exitCodes } from '../printing/help.js'
import { keptText } from '../printing/kept.js'
import { print, printError } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper restore nightly --config new.yaml --node 1   on each machine
  lockkeeper serve --config new.yaml --node 1             when all are restored
  gunzip <nightly.gz | lockkeeper restore - --config new.yaml --node 1

Restore every node from the same file before you start any of them. The new
cluster must have a new cluster.id. It has no sessions and no holders. It keeps
the access policy, stored results, suspensions and cooldowns of the backup.

The data directory must be empty, or that of a node that has only waited. If
that node runs, it begins with the backup by itself.

Make sure that the old cluster is gone, or cannot reach the resources that its
locks protect. The new fencing tokens are derived from the wall clock, and are
greater than all earlier ones: a machine whose clock is behind is refused.

${exitCodes({
  0: 'restored',
  65: 'the file is damaged or not a backup; nothing was written',
  66: 'the file cannot be read',
  70: 'the data directory is not empty, or cannot be written',
  78: 'the configuration is invalid, or the clock is behind',
})}`

interface RestoreFlags {
  readonly config: string
  readonly node: number
}

export function addRestore(program: Command): void {
  program
    .command('restore')
    .summary('create a node of a new cluster from a backup')
    .description('Creates the data directory of one node of a new cluster from a backup.')
    .argument('<file>', 'the backup, or "-" for stdin')
    .addOption(configOption())
    .addOption(nodeOption())
    .addHelpText('after', HELP)
    .action(async (file: string, options: RestoreFlags) => {
      const { loadFounderConfig } = await import('../../platform/config/config.js')
      const { restoreBackup } = await import('../../cluster/recovery/backup/restore.js')
      const { keepFilesPrivate } = await import('../../cluster/recovery/new-directory.js')
      await assertReadable(file)
      keepFilesPrivate()
      const config = loadFounderConfig(options.config, options.node)
      const { id, clusterId, data, nodes, tls, audit, jwt } = config
      const voters = nodes.map((node) => node.id)
      const expected = [file, options.config, tls, audit?.directory, jwt?.keys].filter(
        (path) => path !== undefined,
      )
      const target = { clusterId, nodeId: id, voters, directory: data, expected, wallMs: Date.now }
      const source = { name: file === '-' ? 'stdin' : file, parts: partsOf(file) }
      const { from, takenAt, index, nextToken, kept } = await restoreBackup(source, target).catch(
        (error: unknown) => explainData(error, config),
      )
      print(`Restored node ${id} of cluster ${clusterId} in ${data}.`)
      print(
        `State: cluster ${from} at ${takenAt}, up to log entry ${index}. Next token: at least ${nextToken}.`,
      )
      print(keptText(kept))
      if (kept.hasAccessControl && tls === undefined) printError(WITHOUT_TLS)
    })
}

/**
 * Rethrows `error`, or a clearer one if the node has data because a majority has already founded the cluster.
 */
async function explainData(error: unknown, config: NodeConfig): Promise<never> {
  const { findCluster } = await import('../../cluster/recovery/index.js')
  const { assertNoData } = await import('../../cluster/recovery/new-directory.js')
  const { id, clusterId, data } = config
  const hasData =
    error instanceof DataError &&
    (await assertNoData(data).then(
      () => false,
      () => true,
    ))
  const cluster = hasData ? await findCluster(config).catch(() => undefined) : undefined
  if (!cluster?.isMember) throw error
  throw new CliError(
    EXIT.fatal,
    `nothing was written: cluster ${clusterId} runs already, with node ${id} as a member. Leave ${data} as it is: the node gets its data from the others. If they were restored from this backup, nothing is left to do; see "lockkeeper status"`,
    { cause: error },
  )
}

const WITHOUT_TLS =
  'warning: access control is on, and this node has no "tls" in its configuration, so it will refuse clients that identify themselves by a certificate. Set it before you start the node'

async function assertReadable(file: string): Promise<void> {
  if (file === '-' && process.stdin.isTTY)
    throw new CliError(EXIT.usage, 'stdin is a terminal: redirect it from a backup, or give a file')
  if (file === '-') return
  await access(file, constants.R_OK).catch(cannotRead)
  if ((await stat(file)).isDirectory()) cannotRead(new Error(`${file} is a directory`))
}

async function* partsOf(file: string): AsyncGenerator<Uint8Array> {
  try {
    // Don't open `/dev/stdin` by its path, which fails if stdin is a socket.
    yield* file === '-' || file === '/dev/stdin' ? process.stdin : createReadStream(file)
  } catch (error) {
    cannotRead(error)
  }
}

function cannotRead(cause: unknown): never {
  const message = `cannot read the backup (${messageOf(cause)}): check its path and permissions`
  throw new CliError(EXIT.noInput, message, { cause })
}
