/** What nodes, clients and operators agree on about the keys of work that is done once. */

/** Markers are not JSON, so that no client mistakes one for a result. The cluster stores `done` itself if a result exceeds its quota. */
export const MARKERS = { done: '(done)', unknown: '(unknown)' } as const

/** What a language prints for a missing value. `null` is also a word, so it counts only as the whole last part. */
const MISSING_ID =
  /(?:^|[/:_.#@=| -])(?:undefined|None|NaN|<nil>|%!\w\(<nil>\)|Optional\.empty)$|(?:^|[/:])(?:null$|undefined[/:])/
/** An object in place of its id, as after a forgotten `await`. It is a mistake anywhere in a key. */
const OBJECT = /\[object \w+\]|<coroutine object /
/** A random id may end in `-` or `_` too, so only plain words count, as in `invoice-`. */
const BARE_PREFIX = /(?:^|[/:])(?:[a-z]+[-_])+$/
/** An id in base64, a URL or an address may end in `/` or `:`, so only a key of plain words counts, as in `orders/charge/`. */
const ONLY_WORDS = /^(?:[/:]?[a-z]+(?:[-_ /:][a-z]+)*)?[/:]+$/

/** True if the key certainly has no id. The result of applying a log depends on it. */
export function lacksId(key: string): boolean {
  return MISSING_ID.test(key) || BARE_PREFIX.test(key) || ONLY_WORDS.test(key) || OBJECT.test(key)
}

/**
 * Up to release 0.9.0, clients kept the record of a key in names with these suffixes: see `src/machine/once/released-keys.ts`. A token
 * follows `notDone`. A token, a dash and a description follow `about`.
 */
export const KEY_SUFFIXES = {
  running: '#running',
  settled: '#settled',
  notDone: '#not-done-',
  about: '#about-',
} as const
