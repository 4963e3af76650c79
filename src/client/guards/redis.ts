import { randomUUID } from 'node:crypto'
import { LockkeeperError, RefusedError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import { assertFunction } from '../options.js'
import { withOutcome } from '../outcome.js'
import {
  beforeGuard,
  type Fence,
  type FencedClaim,
  type FenceStore,
  fencesOf,
  StaleTokenError,
} from './fence.js'
import { RedisKeyFinder, type SendToRedis } from './redis-keys.js'
import { CALL, DELETE_RECORD, guarded, OPEN_RECORD, RAISE, UNKNOWN_STATUS } from './redis-scripts.js'

export interface RedisGuardOptions {
  /**
   * The `keyPrefix` of a node-redis client, which `sendCommand` does not apply. ioredis does not need this
   * option.
   */
  readonly keyPrefix?: string
}

interface ScriptInput {
  readonly keys: readonly string[]
  readonly args: readonly string[]
}

type RedisCommand = Parameters<SendToRedis>[0]

const ignore = (): void => undefined

const PREFIX = 'lockkeeper-fence:'

/** Errors that Redis returns without running the script. */
const NOT_RUN =
  /^(NOAUTH|NOPERM|BUSY|LOADING|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|ERR Error compiling)\b(?!.*script: )/

/**
 * Lets only the newest holder of a lock use Redis. Each method rejects with a `StaleTokenError` if a later
 * holder has used a guard, and with a `LockLostError` if the lock is known to be lost. The outcome of a
 * broken connection or a failed script is `unknown`, because Redis has no rollback. A call takes effect at
 * most once, even if the client resends it, as ioredis does. In Redis Cluster, the lock name and all keys
 * need the same hash tag, such as `{42}`.
 */
export class RedisGuard implements FenceStore {
  readonly #send: SendToRedis
  readonly #keyPrefix: string
  readonly #finder: RedisKeyFinder
  /**
   * Keeps the commands of each claim in order. It maps a claim's first fence to a promise that resolves when
   * the claim's latest command has been sent.
   */
  readonly #sent = new Map<string, Promise<unknown>>()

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
    const fences = fencesOf(claim)
    await beforeGuard(claim)
    const command = this.#command(RAISE, { keys: [], args: [] }, fences, claim.token)
    const reply = await this.#sendInOrder(fences[0]!, async () => command).catch((error) =>
      explain(error, isNotRun(error)),
    )
    resultOf(reply, fences, claim.token)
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

  async #run(claim: FencedClaim, script: string, prepare: () => Promise<ScriptInput>): Promise<unknown> {
    const fences = fencesOf(claim)
    await beforeGuard(claim)
    const stem = stemOf(fences[0]!.name)
    const record = `${stem}\tcall:${randomUUID()}`
    const keys = [record, `${stem}\tcall:open`].map((key) => this.#prefixed(key))
    const onRecord = async (lua: string) => await this.#send(['eval', lua, '2', ...keys])
    const deleteRecord = () => onRecord(DELETE_RECORD).catch(ignore)
    const opened = onRecord(OPEN_RECORD)
    opened.catch(ignore)
    let isPrepared = false
    const reply = await this.#sendInOrder(fences[0]!, async () => {
      const [input] = await Promise.all([prepare(), opened])
      isPrepared = true
      return this.#command(guarded(script), input, fences, claim.token, record)
    }).catch(async (error) => {
      const deleted = opened.then(deleteRecord, ignore)
      // Redis may have refused only a resent copy of the command, so the record must show that the original
      // never ran.
      return explain(error, !isPrepared || (isNotRun(error) && String(await deleted) === '1'))
    })
    void deleteRecord()
    return resultOf(reply, fences, claim.token)
  }

  #command(
    script: string,
    input: ScriptInput,
    fences: readonly Fence[],
    token: number,
    ...lastKeys: string[]
  ): RedisCommand {
    const fenceKeys = fences.map(keysOf)
    const keys = [...input.keys, ...fenceKeys.flat(), ...lastKeys].map((key) => this.#prefixed(key))
    const sizes = fenceKeys.map(({ length }) => length).join('')
    return ['eval', script, ...[keys.length, ...keys, ...input.args, sizes, token].map(toArgument)]
  }

  async #sendInOrder({ name }: Fence, prepare: () => Promise<RedisCommand>): Promise<unknown> {
    const sent = Promise.resolve(this.#sent.get(name))
      .then(prepare)
      .then((command) => ({ reply: this.#send(command) }))
    const last: Promise<unknown> = sent
      .catch(ignore)
      .then(() => this.#sent.get(name) === last && this.#sent.delete(name))
    this.#sent.set(name, last)
    return await (await sent).reply
  }

  /** The fallback if Redis refuses COMMAND. Key positions are needed only if the keys get a prefix. */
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

function keysOf({ name, kinds }: Fence): string[] {
  if (kinds === undefined) return [PREFIX + name]
  return [PREFIX + name, ...[kinds.own, kinds.other].map((key) => stemOf(name) + key.slice(name.length))]
}

/** Returns a prefix for keys that must be in the same Redis Cluster slot as the token's key. */
function stemOf(name: string): string {
  return name.includes('}') ? PREFIX + name : `{${PREFIX}${name}}`
}

/** Only numbers are converted: String() would corrupt a Buffer. */
function toArgument(value: string | number): string {
  return typeof value === 'number' ? String(value) : value
}

function resultOf(reply: unknown, fences: readonly Fence[], token: number): unknown {
  const [status, result = null] = Array.isArray(reply) ? reply : []
  // Some clients return numbers as strings.
  if (String(status) === '0') return result
  if (String(status) === UNKNOWN_STATUS) {
    const message =
      'the call was delayed or sent again, and Redis does not have its result; check whether it has taken effect'
    throw withOutcome(new LockkeeperError('UNREACHABLE', message), 'unknown')
  }
  const stale = fences[Number(status) - 1]
  if (stale !== undefined) throw new StaleTokenError(stale.name, token)
  const message =
    'the reply is not that of the script; give RedisGuard a function that resolves with the reply of Redis'
  throw withOutcome(new RefusedError('INVALID', message), 'unknown')
}

function isNotRun(error: unknown): boolean {
  return NOT_RUN.test(String(Object(error).message))
}

function explain(error: unknown, isNotDone: boolean): never {
  if (!String(Object(error).message).startsWith('CROSSSLOT'))
    throw withOutcome(error, isNotDone ? 'notDone' : 'unknown')
  const remedy = 'give the name of the lock and all keys the same hash tag, such as {42}'
  throw Object.assign(
    new RefusedError(
      'INVALID',
      `CROSSSLOT: Redis Cluster has the token and the keys in different slots; ${remedy}`,
    ),
    { cause: error },
  )
}
