import { access, constants, stat } from 'node:fs/promises'
import type { Command } from 'commander'
import { messageOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { nodeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper restore nightly --config new.yaml --node 1   on each machine
  lockkeeper serve --config new.yaml --node 1             when all are restored

Restore every node from the same file before you start any of them. The new
cluster has no sessions, and all locks are free. It must have a new cluster.id.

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
    .argument('<file>', 'the backup')
    .requiredOption('--config <file>', 'configuration file of the new cluster')
    .requiredOption('--node <id>', 'number of this node in the configuration', nodeNumber)
    .addHelpText('after', HELP)
    .action(async (file: string, options: RestoreFlags) => {
      await assertReadable(file)
      const { loadNodeConfig } = await import('../../platform/config.js')
      const { restoreBackup } = await import('../../recovery/backup/restore.js')
      const { id, clusterId, data, nodes } = loadNodeConfig(options.config, options.node)
      const voters = nodes.map((node) => node.id)
      const target = { clusterId, nodeId: id, voters, directory: data, nowMs: Date.now() }
      const { from, takenAt, index, nextToken } = await restoreBackup(file, target)
      print(`Restored node ${id} of cluster ${clusterId} in ${data}.`)
      print(
        `State: cluster ${from} at ${takenAt}, up to log entry ${index}. Next token: at least ${nextToken}.`,
      )
    })
}

async function assertReadable(file: string): Promise<void> {
  try {
    await access(file, constants.R_OK)
    if ((await stat(file)).isDirectory()) throw new Error(`${file} is a directory`)
  } catch (error) {
    const message = `cannot read the backup (${messageOf(error)}): check its path and permissions`
    throw new CliError(EXIT.noInput, message, { cause: error })
  }
}
