import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { CREDENTIAL_FILES } from '../../platform/tls/credential-files.js'
import { CliError } from '../exit-codes.js'
import { printError } from '../printing/print.js'

/**
 * Runs `action` in each directory, and resolves with the successful results. A `CliError` is printed and sets
 * the exit code, but does not stop the loop. Directories with only ca.crt are skipped, unless all are like
 * that.
 */
export async function inEachDirectory<T>(
  directories: readonly string[],
  action: (directory: string) => T | Promise<T>,
): Promise<T[]> {
  const results: T[] = []
  const maySkip = !directories.every(hasOnlyAuthorities)
  for (const directory of directories)
    try {
      if (maySkip && hasOnlyAuthorities(directory))
        printError(`skipped ${directory}: it has no certificate of its own, only ${CREDENTIAL_FILES.ca}`)
      else results.push(await action(directory))
    } catch (error) {
      if (!(error instanceof CliError)) throw error
      printError(error.message)
      process.exitCode = error.exitCode
    }
  return results
}

function hasOnlyAuthorities(directory: string): boolean {
  const { ca, cert, key } = CREDENTIAL_FILES
  const has = (name: string): boolean => existsSync(join(directory, name))
  return has(ca) && !has(cert) && !has(key)
}
