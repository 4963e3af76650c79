/**
 * User input is invalid. The message gives the cause and the remedy, and the caller adds the file or option.
 */
export class InputError extends Error {
  override readonly name = 'InputError'
}
