/** Reads and replaces the files in the directory of a node or a client, while processes use them. */

import type { KeyObject, X509Certificate } from 'node:crypto'
import {
  chmodSync,
  chownSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { InputError } from '../../platform/input/input-error.js'
import { privateKeyIn, toPem } from '../../platform/input/pem.js'
import { certificatesIn } from '../../platform/tls/credential-files.js'
import { CliError, EXIT } from '../exit-codes.js'

/** Throws a `CliError` if the file is unreadable or invalid. */
export function readCertificates(directory: string, name: string): X509Certificate[] {
  const path = join(directory, name)
  try {
    return certificatesIn(toPem(readFileSync(path)), name)
  } catch (error) {
    throw new CliError(
      EXIT.noInput,
      `${path} does not have a certificate (${(error as Error).message}): check the directory`,
    )
  }
}

/** Throws a `CliError` for an invalid key, or the file system's error. */
export function readPrivateKey(directory: string, name: string): KeyObject {
  const path = join(directory, name)
  try {
    return privateKeyIn(toPem(readFileSync(path)), 'it')
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    throw new CliError(EXIT.noInput, `the key in ${path} can't be used: ${error.message}`)
  }
}

/**
 * Replaces each file atomically, following links and keeping its owner and mode. All new files are written
 * before the first is renamed into place.
 */
export function replaceFiles(directory: string, files: Readonly<Record<string, string>>): void {
  const paths = Object.entries(files).map(([name, text]) => {
    const path = realpathSync(join(directory, name))
    writeNext(path, path, text)
    return path
  })
  for (const path of paths) renameSync(`${path}.next`, path)
}

/** Creates or replaces the file atomically, with the owner and mode of `model`. */
export function writeLike(model: string, path: string, text: string): void {
  writeNext(model, path, text)
  renameSync(`${path}.next`, path)
}

function writeNext(model: string, path: string, text: string): void {
  const { uid, gid, mode } = statSync(model)
  writeFileSync(`${path}.next`, text, { mode: 0o600, flush: true })
  chownSync(`${path}.next`, uid, gid)
  chmodSync(`${path}.next`, mode)
}
