/**
 * The patterns by which feature level 7 detects a `once` key without an id. They also match some real ids,
 * and miss `undefined` inside a key.
 */
import { RETAKE_PRIORITY } from '../once/released-keys.js'

const MISSING_ID =
  /(?:[/:]|(?:^|[/:_.#@=| -])(?:undefined|null|None|NaN|nan|<nil>|%!\w\(<nil>\)|Optional\.empty))$/
const OBJECT = /\[object \w+\]|<coroutine object /
const BARE_PREFIX = /(?:^|[/:])(?:[a-z]+[-_])+$/

export function lacksIdAtLevel7(key: string, priority: number): boolean {
  return priority !== RETAKE_PRIORITY && (MISSING_ID.test(key) || BARE_PREFIX.test(key) || OBJECT.test(key))
}
