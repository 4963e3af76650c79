import type { Command } from 'commander'
import type { NodeConfig } from '../../platform/config/config.js'
import { assertSound } from '../backups/sound-disk.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, nodeOption } from '../options.js'
import { exitCodes } from '../printing/help.js'
import { keptText } from '../printing/kept.js'
import { print, printError } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper salvage --config lockkeeper.yaml --node 1
  lockkeeper salvage --config lockkeeper.yaml --node 2 --backup survivor

Use it on a stopped node whose data is damaged, if no other node can repair it.
It keeps the state before the damage, without sessions and locks. New fencing
tokens are derived from the wall clock, and are greater than the lost ones.

A cluster of one node continues under its name when you start it again, and the
damaged files are moved to "quarantine". A larger cluster needs --backup, and
then "lockkeeper restore" on every node.

${exitCodes({
  0: 'salvaged',
  66: 'in use, not damaged, or not the data of a node',
  70: 'too little is intact, the cluster has other nodes, or a write failed',
  78: 'the configuration is invalid, or the clock is behind',
})}`

interface SalvageFlags {
  readonly config: string
  readonly node: number
  readonly backup?: string
}

export function addSalvage(program: Command): void {
  program
    .command('salvage')
    .summary('continue with what is intact of a damaged node')
    .description('Continues with the intact part of a damaged data directory, and greater tokens.')
    .addOption(configOption())
    .addOption(nodeOption())
    .option('--backup <file>', 'save that part as a backup, and change nothing')
    .addHelpText('after', HELP)
    .action(async ({ config: file, node, backup }: SalvageFlags) => {
      const { loadNodeConfig } = await import('../../platform/config/config.js')
      const { verifyDisk } = await import('../../cluster/recovery/verify-disk.js')
      const { keepFilesPrivate } = await import('../../cluster/recovery/new-directory.js')
      keepFilesPrivate()
      const config = loadNodeConfig(file, node)
      const finding = await verifyDisk(config.data)
      if (finding.kind !== 'damaged') {
        assertSound(config.data, finding)
        const remedy = 'start the node, or save it with "lockkeeper backup --data"'
        throw new CliError(EXIT.noInput, `${config.data} is not damaged, and was not changed: ${remedy}`)
      }
      const index = await (backup === undefined ? replaceDisk(config) : saveBackup(config, backup))
      printError(`warning: all locks, and all changes after log entry ${index}, are lost.
  - Work that "once" has done after that entry may run again.
  - What was revoked after it is valid again: check "lockkeeper auth" and
    "lockkeeper certs revoked".
  - Holders may work until their TTL has passed: start no node before that.`)
    })
}

/** Resolves with the index of the last log entry that is kept. */
async function replaceDisk(config: NodeConfig): Promise<number> {
  const { salvageInPlace } = await import('../../cluster/recovery/salvage.js')
  const { index, nextToken, kept } = await salvageInPlace(config, Date.now)
  print(
    `Salvaged node ${config.id} of cluster ${config.clusterId} up to log entry ${index}. Next token: at least ${nextToken}.`,
  )
  print(keptText(kept))
  return index
}

async function saveBackup(config: NodeConfig, file: string): Promise<number> {
  const { diskBackup } = await import('../../cluster/recovery/disk-backup.js')
  const { withIntactPart } = await import('../../cluster/recovery/salvage.js')
  const { saveTo } = await import('../backups/backup-file.js')
  const { header, isOnStdout } = await saveTo(file, (target) =>
    withIntactPart(config, (intact) => target.write(diskBackup(intact))),
  )
  const report = isOnStdout ? printError : print
  report(
    `Saved cluster ${header.clusterId} to ${file}, up to log entry ${header.index} (term ${header.term}).`,
  )
  return header.index
}
