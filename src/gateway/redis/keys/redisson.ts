/**
 * Redisson's `RLock` has two side keys: a channel for its waiters, and a latch that makes an unlock
 * idempotent. Neither is stored as a name, so an unlock needs no permission or quota for them.
 */
import { notForLocks } from '../errors.js'
import type { CommandWords } from '../resp/command-reader.js'
import { OK, type RespReply } from '../resp/reply.js'
import { hashOf, putHash } from './lock-hash.js'
import type { Overlay } from './overlay.js'

/**
 * The SHA-1 of Redisson's script that extends many locks. Its arguments are the TTL, and then an owner for
 * each key.
 */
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

export function checkRedissonObject(key: string): void {
  for (const [prefix, kind] of OTHER_OBJECTS) if (key.startsWith(prefix)) refuseObject(kind)
}

/**
 * Returns the keys that a hash tag can stand for. Redisson adds braces to a key without any, so `{a}` means
 * the key `{a}` or `a`. The bare key is last, so that a refusal names it.
 */
function keysOfTag(tag: string | undefined): string[] {
  if (tag === undefined) return []
  return /^\{[^{]+\}$/.test(tag) ? [tag, tag.slice(1, -1)] : [tag]
}

/** Returns the keys whose release is published on a Redisson channel, or none for any other channel. */
export function keysOfChannel(channel: string): string[] {
  return keysOfTag(CHANNEL.exec(channel)?.[1])
}

export function isSideKey(key: string): boolean {
  return CHANNEL.test(key) || LATCH.test(key)
}

/**
 * True for the DEL with which Redisson removes an unlock's latch key. It can be ignored, because the next
 * unlock replaces the latch.
 */
export function removesLatch(words: CommandWords): boolean {
  return words.length === 2 && words[0].toUpperCase() === 'DEL' && LATCH.test(words[1]!)
}

/**
 * Performs a script's command on Redisson's channel or latch for `lock`, the script's first key. Returns
 * undefined for other commands. The lock stores the id of its last unlock, so any node recognizes a retry.
 */
export function sideKeyReply(
  overlay: Overlay,
  lock: { readonly key: string; readonly name: string },
  [command, key = '', argument]: CommandWords,
): RespReply | undefined {
  const verb = command.toUpperCase()
  if (verb === 'HGET' && argument === 'mode') refuseObject('read-write lock')
  // Nothing needs to be sent, because subscribers watch the lock itself.
  if (verb === 'PUBLISH') return keysOfChannel(key).includes(lock.key) ? 0 : undefined
  const [, tag, unlockId] = LATCH.exec(key) ?? []
  if (unlockId === undefined || !keysOfTag(tag).includes(lock.key)) return undefined
  const hash = hashOf(overlay, lock.name)
  if (verb === 'GET') return hash?.unlockId === unlockId ? '0' : null
  if (verb !== 'SET') throw notForLocks('a script can only get and set the latch of an unlock')
  if (hash !== undefined) putHash(overlay, lock.name, { ...hash, unlockId })
  return OK
}
