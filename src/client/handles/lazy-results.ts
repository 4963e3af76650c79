import { types } from 'node:util'
import { RefusedError } from '../errors.js'
import { withOutcome } from '../outcome.js'

/**
 * Throws if work has returned an Observable or a generator, which would run only after the lock is released.
 */
export function assertNotLazy(result: unknown): void {
  if (typeof result !== 'object' || result === null) return
  if (types.isGeneratorObject(result)) throw lazyError('a generator', 'read it to its end inside the work')
  if ('subscribe' in result && 'pipe' in result && typeof result.subscribe === 'function')
    throw lazyError('an Observable', 'await it inside the work, as with lastValueFrom()')
}

function lazyError(what: string, remedy: string): Error {
  const message = `the work has returned ${what}, which would run after the lock is released; ${remedy}`
  return withOutcome(new RefusedError('INVALID', message), 'unknown')
}
