/**
 * The channels on which lock libraries wait for a release. Their messages come from watching the locks, so
 * any node can send them.
 */
import { ABSENT, type KeysSnapshot } from '../../protocol/key-calls.js'
import { notForLocks } from './errors.js'
import { nameOfKey } from './keys/arguments.js'
import type { KeyAccess } from './keys/key-access.js'
import { checkRedissonObject, keysOfChannel } from './keys/redisson.js'
import { bytesOfText, quoted } from './resp/reply.js'

/** This message makes one waiting thread of Redisson try again. */
const UNLOCKED = '0'
/**
 * Spring's lock registry subscribes to the channel up to version 6.5.2, and to the pattern in later versions.
 */
const REGISTRY = { channel: /^(.+)-channel$/s, pattern: /^([^*?[\\]+)-channel:\*$/ }

interface ChannelListener {
  /** The first call, which may have no messages, signals that no release can be missed from then on. */
  onMessages(messages: string[][]): void
  onEnd(error: unknown): void
}

/** Starts watching a channel, and returns a function that cancels the watch. */
export type LockChannel = (access: KeyAccess, listener: ChannelListener) => () => void

/** Throws if the channel is not a lock channel, because the client would wait for its messages forever. */
export function lockChannelOf(channel: string, isPattern: boolean, database: number): LockChannel {
  checkRedissonObject(channel)
  const names = isPattern ? [] : keysOfChannel(channel).map((key) => nameOfKey(key, database))
  if (names.length > 0) return redissonChannel(channel, names)
  const registry = REGISTRY[isPattern ? 'pattern' : 'channel'].exec(channel)?.[1]
  if (registry === undefined) throw notForLocks(`nothing is published on ${quoted(channel)}`)
  const prefix = nameOfKey(`${registry}:`, database)
  const messageOf = (name: string): string[] => {
    const key = `${registry}:${bytesOfText(name.slice(prefix.length))}`
    return isPattern ? ['pmessage', channel, `${registry}-channel:${key}`, key] : ['message', channel, key]
  }
  return (access, { onMessages, onEnd }) =>
    access.followFreed(prefix, { onSnapshot: (freed) => onMessages(freed.names.map(messageOf)), onEnd })
}

/**
 * Also announces a lock that is already free, because its waiter may have reconnected and missed the release.
 */
function redissonChannel(channel: string, names: readonly string[]): LockChannel {
  return (access, { onMessages, onEnd }) => {
    let wereFree: boolean[] | undefined
    const onSnapshot = ({ keys }: KeysSnapshot): void => {
      const areFree = keys.map(({ modRevision }) => modRevision === ABSENT)
      // Notify even if the lock was free before: changes are merged, so it may have been held in between.
      const isFreed = areFree.every(Boolean) || areFree.some((isFree, k) => isFree && wereFree?.[k] === false)
      wereFree = areFree
      onMessages(isFreed ? [['message', channel, UNLOCKED]] : [])
    }
    return access.follow(names, { onSnapshot, onEnd })
  }
}
