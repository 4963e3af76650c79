/** Conventions for the keys of work that is done once, shared by nodes and clients. */

/**
 * Special results. They are not JSON, so that clients cannot mistake them for real ones. The cluster stores
 * `done` if a result exceeds the quota.
 */
export const MARKERS = { done: '(done)', unknown: '(unknown)' } as const

/**
 * Matches a key with `undefined`, `None` or the like in place of its id. `null` is also an ordinary word, so
 * it counts only as the whole last segment.
 */
const MISSING_ID =
  /(?:^|[/:_.#@=| -])(?:undefined|None|NaN|<nil>|%!\w\(<nil>\)|Optional\.empty)$|(?:^|[/:])(?:null$|undefined[/:])/
/** Matches a stringified object anywhere in a key, as after a forgotten `await`. */
const OBJECT = /\[object \w+\]|<coroutine object /
/**
 * Matches a key that ends with a bare prefix, such as `invoice-`. Only lowercase words count, because a
 * random id may also end in `-` or `_`.
 */
const BARE_PREFIX = /(?:^|[/:])(?:[a-z]+[-_])+$/
/**
 * Matches a key of only lowercase words that ends with a separator, such as `orders/charge/`. Other keys
 * pass, because base64 ids and URLs may end with one.
 */
const ONLY_WORDS = /^(?:[/:]?[a-z]+(?:[-_ /:][a-z]+)*)?[/:]+$/

/**
 * True if the key certainly lacks an id. The state machine uses this, so a change would make old Raft logs
 * replay differently.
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
