import type { ChangeCode } from '../../replica/ports/member-requests.js'

/** A refused membership operation. Its message says what to do next. */
export class ChangeRefused extends Error {
  override readonly name = 'ChangeRefused'

  constructor(
    readonly code: ChangeCode,
    message: string,
  ) {
    super(message)
  }
}
