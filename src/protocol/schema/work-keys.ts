/** What nodes, clients and operators agree on about the keys of work that is done once. */

/** Markers are not JSON, so that no client mistakes one for a result. The cluster stores `done` itself if a result exceeds its quota. */
export const MARKERS = { done: '(done)', unknown: '(unknown)' } as const

const MISSING_ID =
  /(?:[/:]|(?:^|[/:_.#@=| -])(?:undefined|null|None|NaN|nan|<nil>|%!\w\(<nil>\)|Optional\.empty))$/
/** An object in place of its id, as after a forgotten `await`. Unlike a missing part, it is a mistake anywhere in a key. */
const OBJECT = /\[object \w+\]|<coroutine object /
/** A random id may end in `-` or `_` too, so only plain words count, as in `invoice-`. */
const BARE_PREFIX = /(?:^|[/:])(?:[a-z]+[-_])+$/

/** True if the key ends with nothing, or has what a language prints in place of an id. The result of applying a log depends on it. */
export function lacksId(key: string): boolean {
  return MISSING_ID.test(key) || BARE_PREFIX.test(key) || OBJECT.test(key)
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
