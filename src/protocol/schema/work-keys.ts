/** Conventions for the keys of work that is done once, shared by nodes and clients. */

/**
 * Special results. They are not JSON, so that clients cannot mistake them for real ones. The cluster stores
 * `done` if a result exceeds the quota.
 */
export const MARKERS = { done: '(done)', unknown: '(unknown)' } as const

/**
 * Matches what languages print for a missing value. `null` is also an ordinary word, so it counts only as the
 * whole last segment.
 */
const MISSING_ID =
  /(?:^|[/:_.#@=| -])(?:undefined|None|NaN|<nil>|%!\w\(<nil>\)|Optional\.empty)$|(?:^|[/:])(?:null$|undefined[/:])/
/** Matches a stringified object anywhere in a key, as after a forgotten `await`. */
const OBJECT = /\[object \w+\]|<coroutine object /
/**
 * Matches a prefix with nothing after it, such as `invoice-`. Only plain words count, because a random id may
 * also end in `-` or `_`.
 */
const BARE_PREFIX = /(?:^|[/:])(?:[a-z]+[-_])+$/
/**
 * Matches plain words with a trailing separator, such as `orders/charge/`. Other keys are exempt, because
 * base64 ids and URLs may end that way.
 */
const ONLY_WORDS = /^(?:[/:]?[a-z]+(?:[-_ /:][a-z]+)*)?[/:]+$/

/**
 * True if the key certainly lacks an id. The state machine uses this, so changing it changes how logs are
 * applied.
 */
export function lacksId(key: string): boolean {
  return MISSING_ID.test(key) || BARE_PREFIX.test(key) || ONLY_WORDS.test(key) || OBJECT.test(key)
}

/**
 * The suffixes under which clients up to 0.9.0 recorded a key's state: see
 * `src/machine/once/released-keys.ts`. `notDone` is followed by a token, and `about` by a token, a dash and a
 * description.
 */
export const KEY_SUFFIXES = {
  running: '#running',
  settled: '#settled',
  notDone: '#not-done-',
  about: '#about-',
} as const
