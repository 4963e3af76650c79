import { RefusedError } from './errors.js'

/** Lists all options of a type, so that a missing one is a compile error. */
type KnownOptions<Options> = Readonly<Record<keyof Options, true>>

/**
 * Rejects unknown options at run time, because in plain JavaScript a lock with a misspelled `waitMs` would
 * wait for ever.
 *
 * @throws RefusedError `INVALID`
 */
export function assertKnown<Options extends object>(
  options: Options,
  known: NoInfer<KnownOptions<Options>>,
): void {
  if (typeof options !== 'object' || options === null)
    throw invalid(
      `the options must be an object, not ${options === null || options === undefined ? options : `a ${typeof options}`}`,
      known,
    )
  for (const key in options) if (known[key] !== true) throw invalid(`unknown option '${key}'`, known)
}

function invalid(problem: string, known: object): RefusedError {
  return new RefusedError('INVALID', `${problem}; this call takes ${Object.keys(known).sort().join(', ')}`)
}
