import { type Command, Option } from 'commander'
import type { SavedBackup } from '../backups/backup-file.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { duration, wholeNumber } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError } from '../printing/print.js'
import { onEndSignal } from '../process/signals.js'

const HELP = `
Examples:
  lockkeeper backup /var/backups/lockkeeper
  lockkeeper backup nightly --json | jq -r .checksum
  lockkeeper backup - | gzip >nightly.gz
  lockkeeper backup --every 1h --keep 24 /var/backups/lockkeeper
  lockkeeper backup --data /var/lib/lockkeeper survivor

The backup has the state of the whole cluster at the time of the request or
later. It is written to FILE.partial, read again and verified, and then renamed
to FILE: an earlier backup in FILE is replaced only by a complete one.
A link is followed. A pipe, a device and "-" (stdout) receive the backup as it
arrives: discard it unless the exit code is 0.

With --every or --keep, files are named by their time. The newest backup of
another cluster, or of an earlier founding of this one, is never deleted.

With --data, it has only what that stopped node had received. Use this when a
majority is lost for good, and continue with "lockkeeper restore".

${exitCodesOfConnecting({
  0: 'written and verified',
  65: 'the data is damaged',
  66: 'with --data: in use, unreadable, or not the data of a node',
  70: 'the file cannot be written, or unexpected error',
})}`

/** The limit of `--every`. Node.js timers can't exceed 24.8 days. */
const EVERY_MS_MAX = 24 * 86_400_000

interface BackupFlags extends JsonFlag {
  /** The interval in ms. */
  readonly every?: number
  readonly keep: number
  readonly data?: string
}

export function addBackup(program: Command): void {
  program
    .command('backup')
    .summary('save the state of the cluster to a file')
    .description('Saves the state of the cluster to a file, while the cluster serves requests.')
    .argument('<file>', 'the file to write, or "-"; with --every or --keep, a directory')
    .option(
      '--every <duration>',
      'save one again and again, until interrupted',
      duration(1_000, EVERY_MS_MAX),
    )
    .option('--keep <number>', 'delete older backups than these', wholeNumber(1, 10_000), 24)
    .addOption(
      new Option('--data <directory>', 'read the data directory of a stopped node instead').conflicts([
        'every',
        'keep',
        'connect',
      ]),
    )
    .addOption(jsonOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (file: string, { json = false, every, keep, data }: BackupFlags, self: Command) => {
      const { saveBackup, saveDiskBackup } = await import('../backups/backup-file.js')
      const { saveOnce, saveRegularly } = await import('../backups/backup-schedule.js')
      const report = (written: string, backup: SavedBackup): void => {
        const text = json ? JSON.stringify(backupJson(written, backup)) : backupText(written, backup)
        if (backup.isOnStdout) process.stderr.write(`${text}\n`)
        else print(text)
      }
      if (data !== undefined) {
        const backup = await saveDiskBackup(data, file)
        report(file, backup)
        return printError(lossWarning(backup))
      }
      const addresses = addressesOf(self)
      if (every === undefined && self.getOptionValueSource('keep') !== 'default')
        return await saveOnce({ addresses, directory: file, keep }, report)
      if (every === undefined) return report(file, await saveBackup(addresses, file))
      const end = new AbortController()
      const stopListening = onEndSignal(() => end.abort())
      await saveRegularly({ addresses, directory: file, everyMs: every, keep }, report, end.signal)
      stopListening()
    })
}

function lossWarning({ header: { index, term } }: SavedBackup): string {
  return `warning: no majority has confirmed this backup.
  - Changes after log entry ${index} (term ${term}) are lost, even if they were
    acknowledged, and the last ones before it may never have been committed.
    Revoked roles, users and tokens may be valid again: check "lockkeeper auth".
    So may certificates: check "lockkeeper certs revoked".
  - A restore drops all sessions and locks. Work that "once" has done after
    that entry may run again.
  - Fencing tokens keep increasing, if the old cluster never runs again.
If several nodes are left, use the backup with the highest term, then entry.`
}

function backupJson(file: string, { header, bytes, checksum }: SavedBackup): object {
  const { clusterId: cluster, index, term, nextToken, takenAt } = header
  return { file, cluster, index, term, nextToken, takenAt, bytes, checksum }
}

function backupText(file: string, { header, bytes, checksum }: SavedBackup): string {
  const { clusterId, index, term, nextToken } = header
  return [
    `Saved cluster ${clusterId} to ${file === '-' ? 'stdout' : file}: ${bytes} bytes, up to log entry ${index} (term ${term}), next token ${nextToken}.`,
    `SHA-256: ${checksum}`,
  ].join('\n')
}
