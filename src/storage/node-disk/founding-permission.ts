import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { exists, syncDirectory } from '../files/directory.js'
import { codeOf, inDirectory, notEmpty } from '../files/errors.js'
import { makeOwnedDirectory, ownLike } from '../files/ownership.js'
import { hasWrites } from '../log/index.js'
import { QUARANTINE } from './quarantine.js'
import { hasStagedDisk } from './staged-disk.js'

/**
 * The file that allows a node to found a cluster. It exists from `lockkeeper init` until the node has a log
 * entry.
 */
export const FOUNDING_PERMISSION = 'may-found'

/** A node, and the first voters of its cluster. */
export interface Founder {
  readonly data: string
  readonly clusterId: string
  readonly id: number
  readonly nodes: readonly { readonly id: number }[]
}

/**
 * Rejects with an `UnusableDirectoryError` if the directory has a node's data. Opens no database, so the node
 * may be running.
 */
export function assertNoData(directory: string): Promise<void> {
  return inDirectory(directory, async () => {
    const hasData =
      (await exists(join(directory, QUARANTINE))) ||
      (await hasStagedDisk(directory)) ||
      (await hasWrites(directory))
    if (hasData) throw notEmpty(directory, 'it has the data of a node')
  })
}

/**
 * Creates the permission file, which has no effect on a node with log entries. Rejects with an
 * `UnusableDirectoryError`.
 */
export function permitFounding(founder: Founder): Promise<void> {
  const { data: directory } = founder
  const path = join(directory, FOUNDING_PERMISSION)
  return inDirectory(directory, async () => {
    await makeOwnedDirectory(directory)
    await writeFile(`${path}.unfinished`, textOf(founder), { mode: 0o600, flush: true })
    await ownLike(directory, `${path}.unfinished`)
    await rename(`${path}.unfinished`, path)
    await syncDirectory(directory)
  })
}

/**
 * Resolves with true if the permission file names exactly this cluster, node and voters. Rejects with an
 * `UnusableDirectoryError`.
 */
export function mayFound(founder: Founder): Promise<boolean> {
  return inDirectory(founder.data, async () => {
    try {
      return (await readFile(join(founder.data, FOUNDING_PERMISSION), 'utf8')) === textOf(founder)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return false
      throw error
    }
  })
}

export function revokeFounding(directory: string): Promise<void> {
  return inDirectory(directory, () => rm(join(directory, FOUNDING_PERMISSION), { force: true }))
}

function textOf({ clusterId, id, nodes }: Founder): string {
  const voters = nodes.map((node) => node.id).sort((a, b) => a - b)
  return `${JSON.stringify({ clusterId, node: id, voters })}\n`
}
