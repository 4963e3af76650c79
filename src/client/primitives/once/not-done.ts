import { shareClass, shareValue } from '../../copies.js'
import { LockkeeperError } from '../../errors.js'

/**
 * Throw a new `NotDoneError` from the work of `once()` to declare that it has done nothing, so that the next
 * caller may run it.
 */
export class NotDoneError extends LockkeeperError {
  override readonly name = 'NotDoneError'

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('NOT_DONE', message)
    if ('cause' in options) this.cause = options.cause
  }
}
shareClass(NotDoneError, 'NotDoneError')

const accepted = shareValue('acceptedDeclarations', new WeakSet<NotDoneError>())

/**
 * True the first time that a `NotDoneError` is passed. If an outer `once()` sees it again, it describes only
 * the inner work.
 */
export function acceptDeclaration(error: unknown): error is NotDoneError {
  if (!(error instanceof NotDoneError) || accepted.has(error)) return false
  accepted.add(error)
  return true
}
