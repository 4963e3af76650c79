import type { Finding, VerifiedDisk } from '../../cluster/recovery/verify-disk.js'
import { CliError, EXIT } from '../exit-codes.js'

/** @throws CliError if the data directory is damaged, or could not be read */
export function assertSound(directory: string, finding: Finding): asserts finding is VerifiedDisk {
  if (finding.kind === 'unchecked')
    throw new CliError(EXIT.noInput, `${directory} was not checked: ${finding.reason}`)
  if (finding.kind === 'damaged')
    throw new CliError(EXIT.damaged, `${directory} is damaged: ${finding.fault}`)
}
