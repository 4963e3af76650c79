import { RefusedError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import { assertFunction } from '../options.js'
import { withOutcome } from '../work/outcome.js'
import {
  beforeGuard,
  type Fence,
  type FencedClaim,
  type FenceStore,
  fencesOf,
  StaleTokenError,
} from './fence.js'
import { RedisKeyFinder, type SendToRedis } from './redis-keys.js'

export interface RedisGuardOptions {
  /** The `keyPrefix` of a node-redis client, whose `sendCommand` ignores it. ioredis needs none. */
  readonly keyPrefix?: string
}

const PREFIX = 'lockkeeper-fence:'

/**
 * Takes its own keys and arguments from the ends of KEYS and ARGV, so that `script` sees only the caller's. Returns the number of the fence
 * that refuses the token, or 0 and the result. Redis runs a script without interruption. See `Fence` for those with three keys.
 */
const guarded = (script: string): string => `local function work() ${script}
end
local token, sizes, fences = table.remove(ARGV), table.remove(ARGV), {}
for i = #sizes, 1, -1 do
  fences[i] = {}
  for k = tonumber(sizes:sub(i, i)), 1, -1 do fences[i][k] = table.remove(KEYS) end
end
local function stored(key) return key and redis.call('get', key) or '0' end
local writes = {}
for i, keys in ipairs(fences) do
  local shared, own, other = stored(keys[1]), tonumber(stored(keys[2])), tonumber(stored(keys[3]))
  local isOfOtherKind = tonumber(shared) <= other
  if not (own <= tonumber(token) and (isOfOtherKind or tonumber(shared) <= tonumber(token))) then return {i} end
  if tonumber(shared) < tonumber(token) then writes[keys[1]] = token end
  if keys[2] then writes[keys[2]] = token end
  if keys[3] and tonumber(shared) > math.max(own, other) then writes[keys[3]] = shared end
end
for key, value in pairs(writes) do redis.call('set', key, value) end
local result = work()
if type(result) == 'table' and result.err then return result end
return {0, result}`

/** The first argument lists the positions in the command of the KEYS. */
const CALL = `local k = 0
for at in table.remove(ARGV, 1):gmatch('%d+') do k = k + 1 ARGV[at + 1] = KEYS[k] end
return redis.call(unpack(ARGV))`

/** Redis replies with these before it runs a script. */
const NOT_RUN =
  /^(NOAUTH|NOPERM|BUSY|LOADING|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|ERR Error compiling)\b(?!.*script: )/

/**
 * Lets only the newest holder of a lock use Redis. Each method rejects with a `StaleTokenError` if a later holder has used a guard, and with a
 * `LockLostError` if the lock is known to be lost. The outcome of a broken connection or a failed script is `unknown`: Redis has no rollback.
 * The client must not send a command again: give ioredis `maxRetriesPerRequest: 0`, and its `Cluster` also `retryDelayOnFailover: 0`.
 * In a Redis cluster, the name of the lock and all keys need the same hash tag: `{42}`.
 */
export class RedisGuard implements FenceStore {
  readonly #send: SendToRedis
  readonly #keyPrefix: string
  readonly #finder: RedisKeyFinder
  /** Resolves when the last command has been sent. Commands keep their order, even if one has to ask for its keys first. */
  #sent: Promise<unknown> = Promise.resolve()

  constructor(send: SendToRedis, options: RedisGuardOptions = {}) {
    assertFunction('send', send, '(args) => client.sendCommand(args)')
    assertKnown(options, { keyPrefix: true })
    const { keyPrefix = '' } = options
    if (typeof keyPrefix !== 'string')
      throw new RefusedError('INVALID', "keyPrefix is not a string; give one such as 'shop:'")
    this.#send = send
    this.#keyPrefix = keyPrefix
    this.#finder = new RedisKeyFinder(send)
  }

  async raise(claim: FencedClaim): Promise<void> {
    await this.script(claim, '')
  }

  /** Runs one command, and resolves with its reply. */
  call(claim: FencedClaim, ...command: readonly (string | number)[]): Promise<unknown> {
    return this.#run(claim, CALL, async () => {
      const args = command.map(toArgument)
      const positions = await this.#finder.positionsIn(args).catch((error) => this.#withoutPositions(error))
      return { keys: positions.map((k) => args[k]!), args: [positions.join(), ...args] }
    })
  }

  /** Runs a Lua script with these `KEYS` and `ARGV`, and resolves with its result. */
  script(
    claim: FencedClaim,
    script: string,
    keys: readonly string[] = [],
    args: readonly (string | number)[] = [],
  ): Promise<unknown> {
    return this.#run(claim, script, async () => ({ keys: keys.map(toArgument), args: args.map(toArgument) }))
  }

  async #run(
    claim: FencedClaim,
    script: string,
    prepare: () => Promise<{ keys: string[]; args: string[] }>,
  ): Promise<unknown> {
    const fences = fencesOf(claim)
    await beforeGuard(claim)
    const sent = this.#sent.then(prepare).then(
      ({ keys, args }) => {
        const fenceKeys = fences.map(keysOf)
        const allKeys = [...keys, ...fenceKeys.flat()].map((key) => this.#prefixed(key))
        const sizes = fenceKeys.map(({ length }) => length).join('')
        const values = [allKeys.length, ...allKeys, ...args, sizes, claim.token].map(toArgument)
        return { reply: this.#send(['eval', guarded(script), ...values]) }
      },
      (error) => Promise.reject(withOutcome(error, 'notDone')),
    )
    this.#sent = sent.catch(() => undefined)
    return resultOf(await Promise.resolve((await sent).reply).catch(explain), fences, claim.token)
  }

  /** A user who may not run COMMAND can do without the positions, unless the keys need a prefix. */
  async #withoutPositions(error: unknown): Promise<number[]> {
    if (!/^(NOPERM|ERR unknown)/.test(Object(error).message)) throw error
    const key = await this.#send(['eval', 'return KEYS[1]', '1', this.#prefixed(PREFIX)])
    if (String(key) === PREFIX) return []
    throw new RefusedError(
      'INVALID',
      'the guard cannot find the keys to prefix, because Redis refuses COMMAND; allow it for this user, or use guard.script()',
    )
  }

  #prefixed(key: string): string {
    if (this.#keyPrefix === '') return key
    return typeof key === 'string'
      ? this.#keyPrefix + key
      : (Buffer.concat([Buffer.from(this.#keyPrefix), key]) as never)
  }
}

/** In a cluster, all three keys are in the slot of the first: a key without a hash tag becomes the tag of the other two. */
function keysOf({ name, kinds }: Fence): string[] {
  const shared = PREFIX + name
  if (kinds === undefined) return [shared]
  const stem = name.includes('}') ? shared : `{${shared}}`
  return [shared, ...[kinds.own, kinds.other].map((key) => stem + key.slice(name.length))]
}

/** Only numbers are converted: String() would corrupt a Buffer. */
function toArgument(value: string | number): string {
  return typeof value === 'number' ? String(value) : value
}

function resultOf(reply: unknown, fences: readonly Fence[], token: number): unknown {
  const [status, result = null] = Array.isArray(reply) ? reply : []
  // Some clients return numbers as strings.
  if (String(status) === '0') return result
  const stale = fences[Number(status) - 1]
  if (stale !== undefined) throw new StaleTokenError(stale.name, token)
  const message =
    'the reply is not that of the script; give RedisGuard a function that resolves with the reply of Redis'
  throw withOutcome(new RefusedError('INVALID', message), 'unknown')
}

function explain(error: unknown): never {
  const message = String(Object(error).message)
  if (!message.startsWith('CROSSSLOT'))
    throw withOutcome(error, NOT_RUN.test(message) ? 'notDone' : 'unknown')
  const remedy = 'give the name of the lock and all keys the same hash tag, such as {42}'
  throw Object.assign(
    new RefusedError(
      'INVALID',
      `CROSSSLOT: Redis Cluster has the token and the keys in different slots; ${remedy}`,
    ),
    { cause: error },
  )
}
