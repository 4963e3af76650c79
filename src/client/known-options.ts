import { RefusedError } from './errors.js'

/** Lists all options of a type: it does not compile if one is missing. */
type KnownOptions<Options> = Readonly<Record<keyof Options, true>>

/**
 * For callers without a compiler: a lock with a misspelled `waitMs` would wait for ever.
 *
 * @throws RefusedError `INVALID` unless `options` is an object with only known keys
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
