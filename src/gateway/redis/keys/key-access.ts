import type { LineLogger } from '../../../platform/log/logger.js'
import {
  ABSENT,
  KEY_LIMITS,
  type KeyState,
  type KeysSnapshot,
  type ReadKeysRequest,
  type SwapRequest,
  type SwapResponse,
  type WrittenKey,
} from '../../../protocol/key-calls.js'
import type { RequestTo, ResponseOf } from '../../../protocol/methods.js'
import { internalRefusal, RefusalError } from '../../../protocol/refusal.js'
import { MergedSwaps } from '../../admission/merged-swaps.js'
import { errorOfRefusal, NodeBusyError, notForLocks, overLimit } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'
import { RespError, type RespReply, sizeOfReply } from '../resp/reply.js'
import type { TimeSlice } from '../time-slice.js'
import type { KeyOperation } from './key-commands.js'
import { type KnownKey, Overlay } from './overlay.js'

const { attemptsMax, rememberedKeysMax, rememberedValueBytesMax, replyBytesMax } = REDIS_LIMITS
const NO_KEY: KnownKey = {
  modRevision: ABSENT,
  value: undefined,
  token: 0,
  ttlLeftMs: undefined,
  isOwn: false,
}
/** A shorter value is probably a constant such as `1`, and does not identify its holder. */
const UNIQUE_VALUE_BYTES_MIN = 16

type WatchMethod = 'watchKeys' | 'watchFreed'

interface SnapshotListener<M extends WatchMethod> {
  onSnapshot(snapshot: ResponseOf<M>): void
  onEnd(error: unknown): void
}

/**
 * The calls to the core for one client. `authorization` is the gRPC header's value, or ''. They fail with a
 * `RefusalError`.
 */
export interface RedisCalls {
  readKeys(request: ReadKeysRequest, authorization: string): Promise<KeysSnapshot>
  swap(request: SwapRequest, authorization: string): Promise<SwapResponse>
  listNames(request: RequestTo<'listNames'>, authorization: string): Promise<ResponseOf<'listNames'>>
  /** Returns a function that cancels the watch without calling `onEnd`. */
  watch<M extends WatchMethod>(
    method: M,
    request: RequestTo<M>,
    authorization: string,
    listener: SnapshotListener<M>,
  ): () => void
}

export interface KeyAccessOptions {
  readonly calls: RedisCalls
  readonly slice: TimeSlice
  readonly logger: LineLogger
  /** Returns the label that operators see as the holder. */
  readonly label: () => string
}

type KnownKeys = ReadonlyMap<string, KnownKey>
const NONE_KNOWN: KnownKeys = new Map()

/**
 * Makes operations atomic and linearizable, for one credential on one connection.
 *
 * An operation is first evaluated against a guess: each key is as this connection left it, or else absent. If
 * it writes, a compare-and-swap checks the guess and commits, so a lock operation usually needs one call. If
 * it writes nothing, or the guess was wrong, it is evaluated again against the keys' real state. No reply is
 * based on an unchecked guess.
 */
export class KeyAccess {
  readonly #options: KeyAccessOptions
  readonly #authorization: string
  readonly #swaps: MergedSwaps
  readonly #remembered = new Map<string, KnownKey>()

  constructor(options: KeyAccessOptions, authorization: string) {
    this.#options = options
    this.#authorization = authorization
    this.#swaps = new MergedSwaps((request) => options.calls.swap(request, authorization), queueMicrotask)
  }

  /** Rejects with a `RespError` if the core refuses. All attempts share the deadline. */
  perform(operation: KeyOperation, deadlineMs: number): Promise<RespReply> {
    if (operation.extensions !== undefined) return this.#extendEach(operation.extensions, deadlineMs)
    const reply = this.#perform(operation, NONE_KNOWN, deadlineMs)
    return operation.isCompound
      ? reply.catch((error) => this.#repeatAsHolder(operation, error, deadlineMs))
      : reply
  }

  /**
   * Extends each lock separately. In one swap, a single contended or forbidden lock would make all the others
   * expire.
   */
  async #extendEach(extensions: readonly KeyOperation[], deadlineMs: number): Promise<RespReply> {
    const outcomes = await Promise.allSettled(extensions.map((each) => this.perform(each, deadlineMs)))
    return outcomes.map((outcome) => {
      const reply: unknown = outcome.status === 'fulfilled' ? outcome.value : outcome.reason
      if (Array.isArray(reply)) return reply[0]
      if (reply instanceof RespError && reply.text.startsWith('NOPERM')) return 0
      throw reply
    })
  }

  /**
   * After `BUSY`, reads the keys and tries again: a wrong guess can make a script's lock extension look like
   * an acquire, which load shedding refuses.
   */
  async #repeatAsHolder(operation: KeyOperation, error: unknown, deadlineMs: number): Promise<RespReply> {
    if (!(error instanceof NodeBusyError)) throw error
    return await this.#perform(operation, await this.read(namesToRead([], operation)), deadlineMs)
  }

  async #perform(operation: KeyOperation, read: KnownKeys, deadlineMs: number): Promise<RespReply> {
    const { slice } = this.#options
    let confirmed = read
    let swapped: Overlay | undefined
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      while (slice.pause !== undefined) await slice.pause
      const overlay = new Overlay((name) => confirmed.get(name) ?? this.#remembered.get(name) ?? NO_KEY)
      const reply = slice.spend(() => evaluate(operation, overlay))
      const names = [...overlay.reads.keys()]
      const isConfirmed = names.every((name) => confirmed.has(name))
      if (overlay.writes.size > 0 && (isConfirmed || !overlay.usesTime)) {
        const changed = await this.#swap(overlay, names, deadlineMs)
        if (changed === undefined) return reply
        confirmed = changed
        swapped = overlay
      } else if (isConfirmed) {
        if (swapped !== undefined) this.#noticeOwnValue(swapped, confirmed)
        return reply
      } else confirmed = await this.read(namesToRead(names, operation))
    }
    return new RespError('TRYAGAIN the command was not done: its keys have changed too often meanwhile')
  }

  /** A linearizable read. Without names, it checks the credential, and that this node has a leader. */
  async read(names: readonly string[]): Promise<KnownKeys> {
    const request = { keys: names.map((name) => ({ name, key: '' })), queues: [], isConfirmed: true }
    try {
      return this.#learn(names, (await this.#options.calls.readKeys(request, this.#authorization)).keys)
    } catch (error) {
      throw this.#errorOf(error, false)
    }
  }

  /** Like `read`, but remembers the user's own keys as the guess for the transaction that follows. */
  async watch(names: readonly string[]): Promise<KnownKeys> {
    const keys = await this.read(names)
    for (const [name, key] of keys) if (key.isOwn) this.#remember(name, key)
    return keys
  }

  async list(request: RequestTo<'listNames'>): Promise<ResponseOf<'listNames'>> {
    try {
      return await this.#options.calls.listNames(request, this.#authorization)
    } catch (error) {
      throw this.#errorOf(error, false)
    }
  }

  /**
   * Reports the keys now and after each change, until the returned function is called. Keys that the user may
   * not watch are omitted.
   */
  follow(names: readonly string[], listener: SnapshotListener<'watchKeys'>): () => void {
    const keys = names.map((name) => ({ name, key: '' }))
    return this.#watch('watchKeys', { keys, queues: [], omitsRefused: true, needsLeader: true }, listener)
  }

  /** Reports each name under the prefix that becomes free, until the returned function is called. */
  followFreed(prefix: string, listener: SnapshotListener<'watchFreed'>): () => void {
    return this.#watch('watchFreed', { prefix }, listener)
  }

  #watch<M extends WatchMethod>(
    method: M,
    request: RequestTo<M>,
    { onSnapshot, onEnd }: SnapshotListener<M>,
  ): () => void {
    const listener = { onSnapshot, onEnd: (error: unknown) => onEnd(this.#errorOf(error, false)) }
    try {
      return this.#options.calls.watch(method, request, this.#authorization, listener)
    } catch (error) {
      throw this.#errorOf(error, false)
    }
  }

  /** Resolves with undefined if the swap is applied, and otherwise with the keys' current states. */
  async #swap(
    overlay: Overlay,
    names: readonly string[],
    deadlineMs: number,
  ): Promise<KnownKeys | undefined> {
    const keys = names.map((name) => ({
      name,
      key: '',
      seen: overlay.revisionOf(name),
      write: overlay.writeOf(name),
    }))
    let response: SwapResponse
    try {
      response = await this.#swaps.swap({ keys, label: this.#options.label(), deadlineMs })
    } catch (error) {
      throw this.#errorOf(error, true)
    }
    if (response.outcome === 'changed') return this.#learn(names, response.keys)
    for (const [index, name] of names.entries()) this.#written(overlay, name, response.keys[index]!)
    return undefined
  }

  #written(overlay: Overlay, name: string, { revision, token }: WrittenKey): void {
    const put = overlay.writes.get(name)
    if (put === undefined) return
    this.#remembered.delete(name)
    if (put === null) return
    if (put.holder !== undefined) put.holder.value = token
    const value = put.value ?? overlay.reads.get(name)!.value
    this.#remember(name, { modRevision: revision, value, token, ttlLeftMs: undefined, isOwn: true })
  }

  #remember(name: string, key: KnownKey): void {
    if (key.value === undefined || key.value.length > rememberedValueBytesMax) return
    if (this.#remembered.size >= rememberedKeysMax)
      this.#remembered.delete(this.#remembered.keys().next().value!)
    this.#remembered.set(name, key)
  }

  #learn(names: readonly string[], states: readonly KeyState[]): KnownKeys {
    return new Map(
      names.map((name, index) => {
        const { modRevision, value, token, ttlLeftMs, isOwn } = states[index]!
        if (this.#remembered.get(name)?.modRevision !== modRevision) this.#remembered.delete(name)
        return [name, { modRevision, value: value?.toString('latin1'), token, ttlLeftMs, isOwn }]
      }),
    )
  }

  #noticeOwnValue(swapped: Overlay, present: KnownKeys): void {
    for (const [name, put] of swapped.writes)
      if (
        swapped.revisionOf(name) === ABSENT &&
        (put?.value?.length ?? 0) >= UNIQUE_VALUE_BYTES_MIN &&
        put?.value === present.get(name)?.value
      )
        return this.#options.logger.warn(
          { reason: 'the key already has its value', client: this.#options.label() },
          'a Redis client did not get a lock that it holds itself. If it is Redlock with several nodes as instances, ' +
            'give it one client: the nodes are one store. See "Failover" in docs/use/redis.md',
        )
  }

  #errorOf(error: unknown, wasWrite: boolean): RespError {
    return errorOfRefusal(
      error instanceof RefusalError ? error : internalRefusal(this.#options.logger, error),
      wasWrite,
    )
  }
}

/**
 * Returns the keys used so far and all declared keys. That saves a round trip if the real values lead a
 * script to more keys.
 */
function namesToRead(used: readonly string[], { names }: KeyOperation): string[] {
  return [...new Set([...used, ...names])].slice(0, KEY_LIMITS.keysMax)
}

/**
 * Returns an operation's error as its reply, because a wrong guess may have caused it. A failed operation
 * writes nothing.
 */
function evaluate({ run }: KeyOperation, overlay: Overlay): RespReply {
  try {
    return overlay.atomically(() => {
      const reply = run(overlay)
      if (overlay.publishes && !overlay.releases)
        throw notForLocks('PUBLISH works only in a script or transaction that removes a key')
      if (sizeOfReply(reply) > replyBytesMax)
        throw overLimit(`the reply has more than ${replyBytesMax} bytes`)
      return reply
    })
  } catch (error) {
    if (error instanceof RespError) return error
    throw error
  }
}
