/** How a node or an operator finds a key whose outcome is unknown, also in the names that release 0.9.0 has stored next to it. */
import { KEY_SUFFIXES, MARKERS } from './schema/work-keys.js'

/** What a name has that matters to the outcome of a key. */
export interface KeyFacts {
  readonly storedResult?: { readonly data: string; readonly token: number } | undefined
  readonly isInCooldown: boolean
}

const SUFFIX = /#(running|settled|not-done-\d+)$/

/** The keys to which the name may belong: it may be one itself, even if it ends like the name of another key's mark. */
export function onceKeysOf(name: string): string[] {
  return SUFFIX.test(name) ? [name, name.replace(SUFFIX, '')] : [name]
}

/** What the caller with this token has said about the work for a key. */
export interface KeyDescription {
  readonly key: string
  readonly token: number
  readonly text: string
}

/** Returns undefined unless the name carries a description. Only keys of the idempotency middleware do, and they end in a digest. */
export function descriptionIn(name: string): KeyDescription | undefined {
  const [, key, token, encoded] = /^(.+\/[0-9a-f]{64})#about-(\d+)-([^#]+)$/s.exec(name) ?? []
  if (key === undefined) return undefined
  try {
    return { key, token: Number(token), text: decodeURIComponent(encoded!) }
  } catch {
    return undefined
  }
}

/**
 * If callers of the key get the outcome `unknown` until an operator settles it, returns the name that shows this: the key with its marker,
 * or the mark that a lost caller has left in cooldown.
 */
export function unsettledNameOf(
  key: string,
  factsOf: (name: string) => KeyFacts | undefined,
): string | undefined {
  const stored = factsOf(key)?.storedResult
  if (stored !== undefined && stored.data !== MARKERS.unknown) return undefined
  const mark = key + KEY_SUFFIXES.running
  const isMarked = factsOf(mark)?.isInCooldown
  if (!isMarked && (stored === undefined || factsOf(key + KEY_SUFFIXES.notDone + stored.token)?.storedResult))
    return undefined
  if (factsOf(key + KEY_SUFFIXES.settled)?.storedResult) return undefined
  return stored === undefined ? mark : key
}
