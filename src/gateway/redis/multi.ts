import { KEY_LIMITS } from '../../protocol/key-calls.js'
import { isUnconditionalSet } from './data-writes.js'
import { EXEC_ABORTED, overLimit, unconditionalSet } from './errors.js'
import { nameOfKey } from './keys/arguments.js'
import { transactionOf } from './keys/compound-operations.js'
import type { KeyAccess } from './keys/key-access.js'
import type { KeyOperation } from './keys/key-commands.js'
import { REDIS_LIMITS } from './limits.js'
import { PipelinedJob } from './pipeline.js'
import type { CommandWords } from './resp/command-reader.js'
import { OK, RespError, type RespReply, RespStatus } from './resp/reply.js'

const QUEUED = new RespStatus('QUEUED')
/** The memory that a queued command uses in addition to its words. */
const ENTRY_BYTES = 128

/** The transaction of one connection: WATCH, MULTI, EXEC. */
export class Multi {
  /** The revision of each name; undefined until it has been read. */
  #watched = new Map<string, number | undefined>()
  #queued: KeyOperation[] | undefined
  #queuedBytes = 0
  #hasFailed = false
  #refusal: RespError | undefined

  get isOpen(): boolean {
    return this.#queued !== undefined
  }

  get isWatching(): boolean {
    return this.#watched.size > 0
  }

  get hasBegun(): boolean {
    return this.isOpen || this.isWatching
  }

  get length(): number {
    return this.#queued?.length ?? 0
  }

  /**
   * Adds the watched names to a command's names, so that it waits for the WATCH even if it uses other keys.
   */
  withWatched(names: readonly string[]): readonly string[] {
    return this.#watched.size === 0 ? names : [...this.#watched.keys(), ...names]
  }

  /** The job waits only for commands on the same keys, so pipelined transactions can run concurrently. */
  watch(keys: readonly string[], database: number, access: KeyAccess): PipelinedJob {
    // Mark the transaction as failed until the checks below have passed, because clients send MULTI and EXEC
    // without waiting for this reply.
    const hadFailed = this.#hasFailed
    this.#hasFailed = true
    const added = [...new Set(keys.map((key) => nameOfKey(key, database)))].filter(
      (name) => !this.#watched.has(name),
    )
    if (this.#watched.size + added.length > KEY_LIMITS.keysMax)
      throw overLimit(`more than ${KEY_LIMITS.keysMax} keys are watched`)
    this.#hasFailed = hadFailed
    const watched = this.#watched
    for (const name of added) watched.set(name, undefined)
    return new PipelinedJob([...watched.keys()], async () => {
      for (const [name, { modRevision }] of await access.watch(added)) watched.set(name, modRevision)
      return OK
    })
  }

  open(): RespReply {
    if (this.isOpen) throw new RespError('ERR MULTI calls can not be nested')
    this.#queued = []
    return OK
  }

  /** Queues a command. If `operationOf` throws, EXEC will fail too. */
  queue(words: CommandWords, operationOf: () => KeyOperation): RespReply {
    // Repeat an earlier command's error. A phpredis program may catch it and continue inside the transaction,
    // and Laravel would mistake QUEUED for a grant.
    if (this.#refusal !== undefined) throw this.#refusal
    try {
      this.#queuedBytes += words.reduce((sum, { length }) => sum + length + 1, ENTRY_BYTES)
      if (this.#queuedBytes > REDIS_LIMITS.commandBytesMax) throw overLimit('the transaction is too large')
      const operation = operationOf()
      // Refuse while queueing, because phpredis throws for an error here, but not for the same error from
      // EXEC.
      if (isUnconditionalSet(words) && !operation.names.every((name) => this.#mayHaveRead(name)))
        throw unconditionalSet()
      this.#queued!.push(operation)
      return QUEUED
    } catch (error) {
      this.#hasFailed = true
      if (error instanceof RespError) this.#refusal = error
      throw error
    }
  }

  /** Ends the transaction, and returns it as one operation. */
  close(): KeyOperation {
    if (this.#queued === undefined) throw new RespError('ERR EXEC without MULTI')
    const transaction = this.#hasFailed ? undefined : transactionOf(this.#queued, this.#watched)
    this.reset()
    if (transaction === undefined) throw EXEC_ABORTED
    return transaction
  }

  discard(): RespReply {
    if (!this.isOpen) throw new RespError('ERR DISCARD without MULTI')
    return this.reset()
  }

  reset(): RespReply {
    this.#watched = new Map()
    this.#queued = undefined
    this.#queuedBytes = 0
    this.#hasFailed = false
    this.#refusal = undefined
    return OK
  }

  /** True if the transaction may have read the name. A script may read any key. */
  #mayHaveRead(name: string): boolean {
    return (
      this.#watched.has(name) ||
      this.#queued!.some(({ names, isCompound }) => isCompound || names.includes(name))
    )
  }
}
