import { assertFunction } from '../options.js'
import { type FencedClaim, type FenceStore, fencesOf, StaleTokenError } from './fence.js'

/** Sends a command, such as `['get', 'a']`: `(args) => client.sendCommand(args)`, or with ioredis `(args) => client.call(...args)`. */
export type SendToRedis = (args: [command: string, ...args: string[]]) => Promise<unknown>

const PREFIX = 'lockkeeper-fence:'

/**
 * Takes its own keys and arguments from the ends of KEYS and ARGV, so that `script` sees only the caller's. Returns the number of the fence
 * that refuses the token, or 0 and the result. Redis runs a script without interruption.
 */
const guarded = (script: string): string => `local function work() ${script}
end
local token, fences = table.remove(ARGV), {}
for i = tonumber(table.remove(ARGV)), 1, -1 do fences[i] = table.remove(KEYS) end
for i, fence in ipairs(fences) do
  if tonumber(redis.call('get', fence) or '0') > tonumber(token) then return {i} end
end
for _, fence in ipairs(fences) do redis.call('set', fence, token) end
local result = work()
if type(result) == 'table' and result.err then return result end
return {0, result}`

/**
 * Lets only the newest holder of a lock use Redis. Each method rejects with a `StaleTokenError` if a later holder has used a guard, and with a
 * `LockLostError` if the lock is known to be lost. In a Redis cluster, the name of the lock and all keys need the same hash tag: `{42}`.
 */
export class RedisGuard implements FenceStore {
  readonly #send: SendToRedis

  constructor(send: SendToRedis) {
    assertFunction('send', send, '(args) => client.sendCommand(args)')
    this.#send = send
  }

  async raise(claim: FencedClaim): Promise<void> {
    await this.script(claim, '')
  }

  /** Runs one command, and resolves with its reply. */
  call(claim: FencedClaim, ...command: readonly (string | number)[]): Promise<unknown> {
    return this.script(claim, 'return redis.call(unpack(ARGV))', [], command)
  }

  /** Runs a Lua script with these `KEYS` and `ARGV`, and resolves with its result. */
  async script(
    claim: FencedClaim,
    script: string,
    keys: readonly string[] = [],
    args: readonly (string | number)[] = [],
  ): Promise<unknown> {
    const fences = fencesOf(claim)
    const allKeys = [...keys, ...fences.map((fence) => PREFIX + fence)]
    // Only numbers are converted: String() would corrupt a Buffer.
    const values = [allKeys.length, ...allKeys, ...args, fences.length, claim.token].map((value) =>
      typeof value === 'number' ? String(value) : value,
    )
    const [stale, result = null] = (await this.#send(['eval', guarded(script), ...values])) as unknown[]
    // Some clients return numbers as strings.
    if (Number(stale) !== 0) throw new StaleTokenError(fences[Number(stale) - 1]!, claim.token)
    return result
  }
}
