/** What a person wrote can't be read. The message gives the cause and the remedy; the caller adds the file or the option. */
export class InputError extends Error {
  override readonly name = 'InputError'
}
