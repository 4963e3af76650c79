/**
 * Redisson's `RLock` has two side keys: a channel for its waiters, and a latch that makes an unlock idempotent. Neither
 * becomes a name here, so an unlock creates nothing, and needs no permission or quota for them.
 */
import { notForLocks } from '../errors.js'
import type { CommandWords } from '../resp/command-reader.js'
import { OK, type RespReply } from '../resp/reply.js'
import { hashOf, putHash } from './lock-hash.js'
import type { Overlay } from './overlay.js'

/** The script that extends many locks. Its arguments are the TTL, and then an owner for each key. */
export const WATCHDOG_SHA = '6a3d31570dc6f4b0bd32bcdc8e75667747c6f635'

const CHANNEL = /^redisson_lock__channel:([^{]*\{.*)$/s
const LATCH = /^redisson_unlock_latch:([^{]*\{.*):([^:]+)$/s
const OTHER_OBJECTS = Object.entries({
  'redisson_lock_queue:': 'fair lock',
  'redisson_lock_token:': 'fenced lock',
  'redisson_rwlock:': 'read-write lock',
  'redisson_sc:': 'semaphore',
  redisson_countdownlatch__channel__: 'countdown latch',
})

function refuseObject(kind: string): never {
  throw notForLocks(`Redisson's ${kind} is not supported; use getLock() with FENCE, or a native client`)
}

/** Throws if this key or channel belongs to an object that is not supported. */
export function checkRedissonObject(key: string): void {
  for (const [prefix, kind] of OTHER_OBJECTS) if (key.startsWith(prefix)) refuseObject(kind)
}

/** Redisson puts braces around a key that has none, so `a` and `{a}` share their side keys. A refusal names the last. */
function keysOfTag(tag: string | undefined): string[] {
  if (tag === undefined) return []
  return /^\{[^{]+\}$/.test(tag) ? [tag, tag.slice(1, -1)] : [tag]
}

/** The keys whose release is published on a channel. The list is empty for any other channel. */
export function keysOfChannel(channel: string): string[] {
  return keysOfTag(CHANNEL.exec(channel)?.[1])
}

export function isSideKey(key: string): boolean {
  return CHANNEL.test(key) || LATCH.test(key)
}

/** Redisson sends this after each unlock. There is nothing to remove: the next unlock replaces the latch. */
export function removesLatch(words: CommandWords): boolean {
  return words.length === 2 && words[0].toUpperCase() === 'DEL' && LATCH.test(words[1]!)
}

/**
 * Performs a command of a script on a side key of `lock`, its first key. Returns undefined for other commands.
 * The lock stores the latch of its last unlock, so a repetition of that one does not count, at any node.
 */
export function sideKeyReply(
  overlay: Overlay,
  lock: { readonly key: string; readonly name: string },
  [command, key = '', argument]: CommandWords,
): RespReply | undefined {
  const verb = command.toUpperCase()
  if (verb === 'HGET' && argument === 'mode') refuseObject('read-write lock')
  // The subscribers watch the lock itself.
  if (verb === 'PUBLISH') return keysOfChannel(key).includes(lock.key) ? 0 : undefined
  const [, tag, unlockId] = LATCH.exec(key) ?? []
  if (unlockId === undefined || !keysOfTag(tag).includes(lock.key)) return undefined
  const hash = hashOf(overlay, lock.name)
  if (verb === 'GET') return hash?.unlockId === unlockId ? '0' : null
  if (verb !== 'SET') throw notForLocks('a script can only get and set the latch of an unlock')
  if (hash !== undefined) putHash(overlay, lock.name, { ...hash, unlockId })
  return OK
}
