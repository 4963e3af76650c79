import { join } from 'node:path'
import type { Command } from 'commander'
import { assertSound } from '../backups/sound-disk.js'
import { CliError, EXIT } from '../exit-codes.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'
import { verifiedText } from './verify.js'

const HELP = `
Examples:
  lockkeeper migrate --data /var/lib/lockkeeper/1

Stop all nodes, migrate the directory of each as the user that runs the node,
and start them with this version. Sessions, locks, stored results, suspensions
and fencing tokens are kept, also if the nodes were killed.

The original is not changed until the conversion is complete, and then stays in
the subdirectory "format-0". If the command is interrupted, run it again.

${exitCodes({
  0: 'migrated, now or before',
  65: 'the directory is damaged; nothing was changed',
  66: 'not migrated: in use, unreadable, or not the data of a node',
})}`

export function addMigrate(program: Command): void {
  program
    .command('migrate')
    .summary('convert a data directory of an earlier format')
    .description('Converts the data directory of a stopped node from format 0.')
    .requiredOption('--data <directory>', 'data directory of the node')
    .addHelpText('after', HELP)
    .action(async ({ data }: { readonly data: string }) => {
      const { migrateDirectory, ORIGINAL } = await import('../../cluster/format-0/migrate.js')
      const { verifyDisk } = await import('../../cluster/recovery/verify-disk.js')
      const { keepFilesPrivate } = await import('../../cluster/recovery/new-directory.js')
      keepFilesPrivate()
      const isMigrated = await migrateDirectory(data).catch((error: unknown) => refuse(data, error))
      const finding = await verifyDisk(data)
      assertSound(data, finding)
      print(
        isMigrated
          ? `Migrated ${data}. Delete ${join(data, ORIGINAL)} when the cluster works.`
          : `${data} has the current format already.`,
      )
      print(verifiedText(finding))
    })
}

async function refuse(directory: string, error: unknown): Promise<never> {
  const { DataError } = await import('../../platform/data-error.js')
  const { DamagedDiskError } = await import('../../replica/ports/disk-errors.js')
  if (error instanceof DamagedDiskError) {
    const remedy =
      'migrate and start the other nodes, then start this one with an empty directory; if they are not a majority, let the earlier version repair it first'
    throw new CliError(EXIT.damaged, `${directory} was not migrated: ${error.found}; ${remedy}`, {
      cause: error,
    })
  }
  if (!(error instanceof DataError)) throw error
  throw new CliError(EXIT.noInput, `${directory} was not migrated: ${error.message}`, { cause: error })
}
