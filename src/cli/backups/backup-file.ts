import { createConnector } from '../../client/connection/connector.js'
import type { NodeConnector } from '../../client/connection/node-connector.js'
import { LockkeeperError } from '../../client/index.js'
import type { KnownCluster } from '../../client/ports.js'
import type { VerifiedBackup } from '../../cluster/recovery/backup/read.js'
import { diskBackup } from '../../cluster/recovery/disk-backup.js'
import { verifyDisk } from '../../cluster/recovery/verify-disk.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { type BackupTarget, openBackupTarget } from './backup-target.js'
import { assertSound } from './sound-disk.js'

/** Returns the cluster that must answer at `address`, or undefined if any cluster may. */
type ExpectedAt = (address: string) => KnownCluster | undefined

export interface SavedBackup extends VerifiedBackup {
  /** True if the backup goes to stdout, where nothing else may then be printed. */
  readonly isOnStdout: boolean
}

/**
 * Saves the cluster's state to `file`, from the first available node. A failed download leaves an earlier
 * backup in the file untouched.
 */
export function saveBackup(
  addresses: readonly string[],
  file: string,
  expectedAt: ExpectedAt = () => undefined,
): Promise<SavedBackup> {
  return saveTo(file, async (target) => {
    const connector = createConnector()
    try {
      return await fromFirstOf(addresses, (address) => download(connector, address, expectedAt), target)
    } finally {
      connector.close()
    }
  })
}

/** Saves the state in a stopped node's data directory to `file`, without changing the directory. */
export function saveDiskBackup(directory: string, file: string): Promise<SavedBackup> {
  return saveTo(file, async (target) => {
    let backup!: VerifiedBackup
    const finding = await verifyDisk(directory, async (replayed) => {
      if (replayed.last.index === 0)
        throw new CliError(
          EXIT.noInput,
          `the node in ${directory} never received a log entry: use another node`,
        )
      backup = await target.write(diskBackup(replayed))
    })
    assertSound(directory, finding)
    return backup
  })
}

export async function saveTo(
  file: string,
  save: (target: BackupTarget) => Promise<VerifiedBackup>,
): Promise<SavedBackup> {
  const target = await openBackupTarget(file)
  try {
    return { ...(await save(target)), isOnStdout: target.isStdout }
  } finally {
    await target.close()
  }
}

async function* download(
  connector: NodeConnector,
  address: string,
  expectedAt: ExpectedAt,
): AsyncGenerator<Uint8Array> {
  for await (const { data } of connector.backup(address, expectedAt(address))) yield data
}

async function fromFirstOf(
  addresses: readonly string[],
  partsFrom: (address: string) => AsyncGenerator<Uint8Array>,
  target: BackupTarget,
): Promise<VerifiedBackup> {
  const problems: string[] = []
  for (const address of addresses) {
    try {
      return await target.write(partsFrom(address))
    } catch (error) {
      if (!(error instanceof LockkeeperError) || exitCodeOf(error) !== EXIT.unavailable) throw error
      const problem = `${address}: ${error.message}`
      if (!target.canStartOver)
        throw new CliError(
          EXIT.unavailable,
          `the backup is incomplete (${problem}). Discard what was written, and try again`,
        )
      problems.push(problem)
    }
  }
  throw new CliError(
    EXIT.unavailable,
    `no node could serve the backup (${problems.join('; ')}). Check --connect, and that a majority of the nodes is running`,
  )
}
