import { shareClass, shareValue } from '../../copies.js'
import { LockkeeperError } from '../../errors.js'

/** The work of `once()` throws a new one of these to declare that it has done nothing, so that the next caller may run it. */
export class NotDoneError extends LockkeeperError {
  override readonly name = 'NotDoneError'

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('NOT_DONE', message)
    if ('cause' in options) this.cause = options.cause
  }
}
shareClass(NotDoneError, 'NotDoneError')

const accepted = shareValue('acceptedDeclarations', new WeakSet<NotDoneError>())

/** A declaration counts for one call. It says nothing about the work that has made that call. */
export function acceptDeclaration(error: unknown): error is NotDoneError {
  if (!(error instanceof NotDoneError) || accepted.has(error)) return false
  accepted.add(error)
  return true
}
