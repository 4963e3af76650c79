/** A reentrant lock with the hash, the channel and the latch that Redisson uses. Each function returns a command. */
import type { CommandWords } from '../../../src/gateway/redis/resp/command-reader.js'

const ENTER = `local taken = redis.call('exists', KEYS[1])
  if taken > redis.call('hexists', KEYS[1], ARGV[1]) then return end
  local entries = redis.call('hincrby', KEYS[1], ARGV[1], 1)
  redis.call('pexpire', KEYS[1], ARGV[2])
  return entries`
const IF_HELD = "if redis.call('hexists', KEYS[1], ARGV[1]) == 0 then return 0 end"
const EXTEND = `${IF_HELD} return redis.call('pexpire', KEYS[1], ARGV[2])`
const LEAVE = `if redis.call('get', KEYS[3]) then return 1 end
  ${IF_HELD}
  if redis.call('hincrby', KEYS[1], ARGV[1], -1) == 0 then
    redis.call('del', KEYS[1])
    redis.call('publish', KEYS[2], 0)
  end
  redis.call('set', KEYS[3], 0, 'px', 1000)
  return 1`

export function channelOf(name: string): string {
  return `redisson_lock__channel:{${name}}`
}

/** Its reply is the number of the owner's entries, or nil if another one holds the lock. */
export function entering(name: string, owner: string, ttlMs: number): CommandWords {
  return ['EVAL', ENTER, '1', name, owner, `${ttlMs}`]
}

/** Its reply is 1, or 0 if the owner does not hold the lock. */
export function extending(name: string, owner: string, ttlMs: number): CommandWords {
  return ['EVAL', EXTEND, '1', name, owner, `${ttlMs}`]
}

/** Its reply is that of `extending`. A repetition with the same id changes nothing. */
export function leaving(name: string, owner: string, unlockId: number): CommandWords {
  return ['EVAL', LEAVE, '3', name, channelOf(name), `redisson_unlock_latch:{${name}}:${unlockId}`, owner]
}
