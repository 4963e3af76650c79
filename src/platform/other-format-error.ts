import { DataError } from './data-error.js'

/** Data is intact as far as is known, but of a format that this version can't use as it is. It must not be repaired. */
export class OtherFormatError extends DataError {
  override readonly name = 'OtherFormatError'
}

/** `found`: what shows that the data is of a later version. */
export function laterFormat(found: string, options?: ErrorOptions): OtherFormatError {
  return new OtherFormatError(
    `the data was written by a later version of Lockkeeper, and is not damaged (${found}): use that version or a newer one`,
    options,
  )
}
