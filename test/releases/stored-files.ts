/** The files that a cluster of a release has stored, and what that release has read in them. */
import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { ReadBackup } from '../../src/cluster/recovery/backup/read.js'
import { verifyDisk } from '../../src/cluster/recovery/verify-disk.js'
import type { VerifiedAuditLog } from '../../src/service/audit-log/verify.js'
import { stateOf } from './replay.js'

export const CLUSTER_ID = 'recorded'
export const NODE_IDS = [1, 2, 3] as const

/**
 * `killed/` and `stopped/` each have the directories `data-1` to `data-3` and `audit`, after `kill -9` and after an orderly
 * stop. Next to them are `certs/` and `backup`.
 */
export interface StoredFiles {
  /** By path. */
  readonly files: Readonly<Record<string, string>>
  /** By the path of a data directory: see `readDirectory`. */
  readonly directories: Readonly<Record<string, object>>
  /** By the path of the audit log of a node. */
  readonly auditLogs: Readonly<Record<string, VerifiedAuditLog>>
  readonly backup: Pick<ReadBackup, 'header' | 'bytes' | 'checksum'> & { readonly access: object }
  /** The static token of the user `billing`, who may use the names that begin with `orders/`. */
  readonly staticToken: string
  /** The fencing token with which `orders/1` is held. `orders/charge` has the stored result `charged`. */
  readonly heldToken: number
}

export async function writeFiles({ files }: StoredFiles, directory: string): Promise<void> {
  for (const [path, bytes] of Object.entries(files)) {
    await mkdir(dirname(join(directory, path)), { recursive: true })
    await writeFile(join(directory, path), bytes, { encoding: 'latin1', mode: 0o600 })
  }
}

/** What `lockkeeper verify` reports, and the whole state after the last entry. */
export async function readDirectory(directory: string): Promise<object> {
  let state: object | undefined
  const finding = await verifyDisk(directory, async ({ machine }) => {
    state = stateOf(machine)
  })
  assert.equal(finding.kind, 'sound', JSON.stringify(finding))
  return { finding, state }
}
