import { open } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { DamagedIdentityError } from '../../replica/ports/disk-errors.js'
import type { Contact, IdentityFacts, IdentityStore } from '../../replica/ports/identity-store.js'
import { CHECKSUM_BYTES, damageOf, withChecksum } from '../files/checksum.js'
import { syncDirectory } from '../files/directory.js'
import { codeOf, failedDisk, inDirectory } from '../files/errors.js'
import { OwnedFile } from '../files/owned-file.js'
import { readRemains } from '../files/read-file.js'

/** This file in the data directory is kept when the databases are repaired. */
export const IDENTITY_FILE = 'identity'
const UNFINISHED = `${IDENTITY_FILE}.unfinished`

export class IdentityFile implements IdentityStore {
  readonly file: OwnedFile
  #facts: IdentityFacts
  #writing: Promise<void> = Promise.resolve()

  private constructor(directory: string, facts: IdentityFacts) {
    this.file = new OwnedFile(join(directory, IDENTITY_FILE))
    this.#facts = facts
  }

  /**
   * `disk` is the number of the disk in `directory`. Rejects with a `DamagedIdentityError` or an
   * `UnusableDirectoryError`.
   */
  static async open(directory: string, disk: number): Promise<IdentityFile> {
    const found = await inDirectory(directory, () => read(directory))
    if (found?.disk === disk) return new IdentityFile(directory, found)
    return new IdentityFile(directory, {
      peerDisks: [],
      foundingId: 0,
      ...found,
      disk,
      fenceReports: [],
      wasMember: false,
    })
  }

  get facts(): IdentityFacts {
    return this.#facts
  }

  /** Writes happen in the order of the calls. Rejects with a `FailedDiskError`. */
  save(facts: IdentityFacts): Promise<void> {
    this.#facts = facts
    this.#writing = this.#writing.then(() => write(this.file, facts))
    return this.#writing
  }

  flush(): Promise<void> {
    return this.#writing.catch(() => undefined)
  }
}

/**
 * Resolves with the peers that the node knows, or none if its identity file is damaged. Rejects with an
 * `UnusableDirectoryError`.
 */
export async function contactsIn(directory: string): Promise<readonly Contact[]> {
  return (await intactFactsIn(directory))?.contacts ?? []
}

/**
 * Reads the identity file, which is safe while the node runs. Resolves with undefined if the file is missing
 * or damaged.
 */
export async function intactFactsIn(directory: string): Promise<IdentityFacts | undefined> {
  try {
    return await inDirectory(directory, () => read(directory))
  } catch (error) {
    if (error instanceof DamagedIdentityError) return undefined
    throw error
  }
}

async function read(directory: string): Promise<IdentityFacts | undefined> {
  let value: Buffer
  try {
    value = await readRemains(join(directory, IDENTITY_FILE))
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
  const fault = damageOf(IDENTITY_FILE, value, CHECKSUM_BYTES)
  if (fault !== undefined) throw new DamagedIdentityError(`the file '${IDENTITY_FILE}' is damaged: ${fault}`)
  return JSON.parse(value.toString('utf8', CHECKSUM_BYTES)) as IdentityFacts
}

async function write(target: OwnedFile, facts: IdentityFacts): Promise<void> {
  const directory = dirname(target.path)
  try {
    const file = await open(join(directory, UNFINISHED), 'w')
    try {
      const content = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), Buffer.from(JSON.stringify(facts))])
      await file.writeFile(withChecksum(IDENTITY_FILE, content))
      await file.sync()
    } finally {
      await file.close()
    }
    await target.replaceBy(join(directory, UNFINISHED))
    await syncDirectory(directory)
  } catch (error) {
    throw failedDisk(error)
  }
}
