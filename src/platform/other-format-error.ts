import { DataError } from './data-error.js'

/** The data appears intact, but has a format that this version cannot use. It must not be repaired. */
export class OtherFormatError extends DataError {
  override readonly name = 'OtherFormatError'
}

/** Returns the error for data from a later version. `found` describes the evidence. */
export function laterFormat(found: string, options?: ErrorOptions): OtherFormatError {
  return new OtherFormatError(
    `the data was written by a later version of Lockkeeper, and is not damaged (${found}): use that version or a newer one`,
    options,
  )
}
