/**
 * A reentrant lock is a hash with one field, whose name is the owner and whose value is the hold count. It is
 * stored as the key's value.
 */
import { notForLocks } from '../errors.js'
import { integerOf } from './arguments.js'
import type { Overlay } from './overlay.js'

interface LockHash {
  readonly field: string
  readonly count: number
  /** The id of the last unlock that left the lock held, or ''. It contains no colon. */
  readonly unlockId: string
}

const STORED_HASH = /^lockkeeper:hash:(-?\d{1,16}):([^:]*):(.*)$/s

/** Returns undefined if the key is absent, hidden, or not a lock hash. */
export function hashOf(overlay: Overlay, name: string): LockHash | undefined {
  const match = STORED_HASH.exec(overlay.examine(name) ?? '')
  return match === null ? undefined : { count: Number(match[1]), unlockId: match[2]!, field: match[3]! }
}

/** An existing key keeps its holder, token and TTL. */
export function putHash(overlay: Overlay, name: string, { count, unlockId, field }: LockHash): void {
  const value = `lockkeeper:hash:${count}:${unlockId}:${field}`
  overlay.put(name, value, { kind: 'unchanged' }, { keepsHolder: true })
}

export function countOfField(overlay: Overlay, name: string, field: string): number | undefined {
  const hash = hashOf(overlay, name)
  return hash?.field === field ? hash.count : undefined
}

export function incrementField(overlay: Overlay, name: string, field: string, increment: string): number {
  overlay.checkExamined(name)
  const hash = overlay.examine(name) === null ? { field, count: 0, unlockId: '' } : hashOf(overlay, name)
  if (hash?.field !== field) throw notForLocks('the key has another holder, and a hash has only one field')
  const step = integerOf(increment)
  const count = hash.count + step
  if (![step, count].every(Number.isSafeInteger)) throw notForLocks('a count has at most 53 bits')
  putHash(overlay, name, { ...hash, count })
  return count
}
