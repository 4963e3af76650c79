import { createReadStream } from 'node:fs'
import { access, constants, stat } from 'node:fs/promises'
import type { Command } from 'commander'
import { messageOf } from '../../platform/error-message.js'
import { CliError, EXIT } from '../exit-codes.js'
import { nodeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { keptText } from '../printing/kept.js'
import { print, printError } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper restore nightly --config new.yaml --node 1   on each machine
  lockkeeper serve --config new.yaml --node 1             when all are restored
  gunzip <nightly.gz | lockkeeper restore - --config new.yaml --node 1
  lockkeeper restore --empty --config new.yaml --node 1   if no backup is left

Restore every node from the same file before you start any of them. The new
cluster must have a new cluster.id. It has no sessions and no holders. It keeps
the access policy, stored results, suspensions and cooldowns of the backup.

The data directory must be empty, or that of a stopped node that has only
waited with --join.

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
  readonly empty?: boolean
}

export function addRestore(program: Command): void {
  program
    .command('restore')
    .summary('create a node of a new cluster from a backup')
    .description('Creates the data directory of one node of a new cluster from a backup.')
    .argument('[file]', 'the backup, or "-" for stdin')
    .requiredOption('--config <file>', 'configuration file of the new cluster')
    .requiredOption('--node <id>', 'number of this node in the configuration', nodeNumber)
    .option('--empty', 'without a backup: keep nothing, but issue greater tokens')
    .addHelpText('after', HELP)
    .action(async (file: string | undefined, options: RestoreFlags) => {
      if ((file === undefined) !== (options.empty === true))
        throw new CliError(EXIT.usage, 'give either the file of a backup, or --empty if there is none')
      const { loadNodeConfig } = await import('../../platform/config/config.js')
      const { restoreBackup, restoreEmpty } = await import('../../cluster/recovery/backup/restore.js')
      if (file !== undefined) await assertReadable(file)
      const { id, clusterId, data, nodes, tls, audit, jwt } = loadNodeConfig(options.config, options.node)
      const voters = nodes.map((node) => node.id)
      const expected = [file, options.config, tls, audit?.directory, jwt?.keys].filter(
        (path) => path !== undefined,
      )
      const target = { clusterId, nodeId: id, voters, directory: data, expected, wallMs: Date.now }
      if (file === undefined) {
        const { nextToken } = await restoreEmpty(target)
        print(`Created node ${id} of cluster ${clusterId} in ${data}.`)
        return print(`State: empty, and access control is off. Next token: at least ${nextToken}.`)
      }
      const source = { name: file === '-' ? 'stdin' : file, parts: partsOf(file) }
      const { from, takenAt, index, nextToken, kept } = await restoreBackup(source, target)
      print(`Restored node ${id} of cluster ${clusterId} in ${data}.`)
      print(
        `State: cluster ${from} at ${takenAt}, up to log entry ${index}. Next token: at least ${nextToken}.`,
      )
      print(keptText(kept))
      if (kept.hasAccessControl && tls === undefined) printError(WITHOUT_TLS)
    })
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
    // Programs often pass a socket as stdin, which cannot be opened by its path.
    yield* file === '-' || file === '/dev/stdin' ? process.stdin : createReadStream(file)
  } catch (error) {
    cannotRead(error)
  }
}

function cannotRead(cause: unknown): never {
  const message = `cannot read the backup (${messageOf(cause)}): check its path and permissions`
  throw new CliError(EXIT.noInput, message, { cause })
}
