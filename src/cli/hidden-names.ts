/** A listing leaves out the names that a client may not read. Commands must not report those as absent. */
import type { Reader } from '../client/reading/reads.js'
import { CliError, EXIT } from './exit-codes.js'

/**
 * Resolves with true if a listing may omit names. Rejects with a `CliError` if the client may read no name
 * with this prefix.
 */
export async function isPartlyHidden(reader: Reader, prefix: string): Promise<boolean> {
  const hidden = await reader.hiddenNames(prefix)
  if (hidden !== 'all') return hidden === 'some'
  const which = prefix === '' ? 'any name' : `names that begin with "${prefix}"`
  throw new CliError(EXIT.noPermission, `this client may not read ${which}; an administrator can allow it`)
}
