import type { Duplex } from 'node:stream'
import type { LineLogger } from '../../platform/log/logger.js'
import type { WriteDeadlines } from '../admission/write-deadlines.js'
import { logDataWrite, logLimit } from '../limit-log.js'
import type { ServingHealth } from '../node-health.js'
import {
  asProbe,
  NodeDownError,
  notForLocks,
  PROBES,
  SYNTAX_ERROR,
  unknownCommand,
  unknownSubcommand,
} from './errors.js'
import { type Arity, checkArity, databaseOf } from './keys/arguments.js'
import { scriptOperationOf } from './keys/compound-operations.js'
import { KeyAccess, type KeyAccessOptions, type RedisCalls } from './keys/key-access.js'
import { type KeyOperation, keyOperationOf } from './keys/key-commands.js'
import { keysReply, type ListingContext, type ScanCursors, scanReply } from './keys/key-listing.js'
import { SignalWaits } from './keys/signal-list.js'
import { Multi } from './multi.js'
import type { NodeMonitor } from './node-monitor.js'
import { type CommandHandler, Pipeline, PipelinedJob } from './pipeline.js'
import type { CommandWords } from './resp/command-reader.js'
import { OK, ProbeError, quoted, RespError, type RespReply, type RespVersion } from './resp/reply.js'
import type { ScriptCache } from './script-cache.js'
import { type RedisAddresses, sentinelReply } from './sentinel.js'
import { helloReply, infoReply, ROLE_REPLY } from './server-facts.js'
import { Subscriptions } from './subscriptions.js'
import { TimeSlice } from './time-slice.js'

/** A client's name is truncated, because it becomes part of its locks' labels. */
const NAME_BYTES_MAX = 128
/** Inside MULTI, these commands run at once instead of being queued. */
const NOT_QUEUED = new Set(['MULTI', 'EXEC', 'DISCARD', 'WATCH', 'QUIT'])
const NO_LEADER = new NodeDownError('TRYAGAIN this node has no leader; use another one')

export interface RedisConnectionOptions {
  readonly id: number
  readonly peer: string
  readonly calls: RedisCalls
  readonly deadlines: WriteDeadlines
  /** Counts buffered bytes towards the port's limits: see `AcceptedConnection`. */
  readonly buffers: { heldBytes: number }
  readonly scripts: ScriptCache
  readonly cursors: ScanCursors
  readonly addresses: RedisAddresses
  readonly health: Pick<ServingHealth, 'isHealthy'>
  readonly monitor: Pick<NodeMonitor, 'subscribe' | 'unsubscribe'>
  readonly logger: LineLogger
}

type ConnectionCommand = readonly [
  arity: Arity,
  run: (connection: RedisConnection, words: CommandWords) => RespReply | PipelinedJob,
]

/** Creates a job that runs alone, for a command that affects how later commands are handled. */
const alone = (run: PipelinedJob['run']): PipelinedJob => new PipelinedJob(undefined, run)

/** The state of one Redis client, and its connection-level commands. The commands on keys are in keys/. */
export class RedisConnection implements CommandHandler {
  static readonly #COMMANDS = new Map(
    Object.entries<ConnectionCommand>({
      HELLO: [[0], (it, words) => alone(() => it.#hello(words))],
      AUTH: [[1, 2], (it, words) => alone(() => it.#authenticate(words.at(-1)!))],
      SELECT: [[1, 1], (it, [, database]) => it.#select(database!)],
      CLIENT: [[1], (it, words) => it.#client(words)],
      QUIT: [[0], (it) => it.#quit()],
      INFO: [[0], (it, [, ...sections]) => it.#ifHealthy(() => infoReply(sections))],
      ROLE: [[0, 0], (it) => it.#ifHealthy(() => ROLE_REPLY)],
      CONFIG: [[2], (_, [, verb]) => (verb!.toUpperCase() === 'GET' ? new Map() : unknownSubcommand(verb!))],
      CLUSTER: [[1], () => new ProbeError('ERR This instance has cluster support disabled')],
      SCRIPT: [[1], (it, words) => it.#script(words)],
      WATCH: [[1], (it, [, ...keys]) => it.#watch(keys)],
      UNWATCH: [[0, 0], (it) => it.#multi.reset()],
      MULTI: [[0, 0], (it) => it.#multi.open()],
      EXEC: [[0, 0], (it) => it.#exec()],
      DISCARD: [[0, 0], (it) => it.#multi.discard()],
      SENTINEL: [[1, 2], (it, words) => alone(() => sentinelReply(words, it.#options.addresses, it.#access))],
      SCAN: [[1], (it, words) => alone(() => scanReply(words, it.#listing))],
      KEYS: [[1, 1], (it, [, pattern]) => alone(() => keysReply(pattern!, it.#listing))],
      BLPOP: [
        [2],
        (it, words) => new PipelinedJob([], () => it.#waits.wait(words, it.#access, it.#database)),
      ],
      SUBSCRIBE: [[1], (it, words) => alone(() => it.#changeSubscriptions(words))],
      PSUBSCRIBE: [[1], (it, words) => alone(() => it.#changeSubscriptions(words))],
      UNSUBSCRIBE: [[0], (it, words) => alone(() => it.#changeSubscriptions(words))],
      PUNSUBSCRIBE: [[0], (it, words) => alone(() => it.#changeSubscriptions(words))],
    }),
  )

  version: RespVersion = 2
  readonly #options: RedisConnectionOptions
  readonly #accessOptions: KeyAccessOptions
  readonly #pipeline: Pipeline
  readonly #waits = new SignalWaits()
  readonly #multi = new Multi()
  readonly #subscriptions: Subscriptions
  #access: KeyAccess
  #database = 0
  #name = ''
  /** True until the client names another library, because phpredis does not name itself. */
  #mayBePhpredis = true
  #isClosed = false

  constructor(socket: Duplex, options: RedisConnectionOptions) {
    const { calls, logger, peer } = options
    const slice = new TimeSlice()
    this.#options = options
    this.#accessOptions = { calls, logger, slice, label: () => `redis ${this.#name || peer}` }
    this.#access = new KeyAccess(this.#accessOptions, '')
    this.#pipeline = new Pipeline(socket, this, slice, (err) =>
      logger.error({ err }, 'a Redis command failed unexpectedly'),
    )
    this.#subscriptions = new Subscriptions(this.#pipeline)
    socket.once('end', this.#waits.end)
    socket.once('close', () => {
      this.#waits.end()
      this.#isClosed = true
      options.monitor.unsubscribe(this.#onNodeLost)
    })
  }

  get deadlines(): WriteDeadlines {
    return this.#options.deadlines
  }

  get isInTransaction(): boolean {
    return this.#multi.hasBegun
  }

  drain(): void {
    this.#waits.end()
    this.#pipeline.drain()
  }

  onLimit(limit: string): void {
    logLimit(this.#options.logger, this.#accessOptions.label(), limit)
  }

  onDataWrite(write: string): void {
    logDataWrite(this.#options.logger, this.#accessOptions.label(), write)
  }

  hold(bytes: number): void {
    this.#options.buffers.heldBytes += bytes
  }

  handle(words: CommandWords): RespReply | PipelinedJob {
    const name = words[0].toUpperCase()
    const command = RedisConnection.#COMMANDS.get(name)
    if (this.#multi.isOpen && !NOT_QUEUED.has(name))
      return this.#multi.queue(words, () => {
        if (command !== undefined) throw notForLocks(`${quoted(name)} is not supported in a transaction`)
        return this.#operationOf(name, words)
      })
    if (name === 'PING') return this.#ping(words)
    if (PROBES.has(name)) return asProbe(unknownCommand(words[0]))
    if (command === undefined) return this.#jobOf(this.#operationOf(name, words))
    checkArity(words, command[0])
    return command[1](this, words)
  }

  #operationOf(name: string, words: CommandWords): KeyOperation {
    if (name !== 'EVAL' && name !== 'EVALSHA') return keyOperationOf(words, this.#database)
    checkArity(words, [2])
    return scriptOperationOf(words, this.#database, this.#options.scripts)
  }

  #jobOf(operation: KeyOperation): PipelinedJob {
    const run = (deadlineMs: number): Promise<RespReply> => this.#access.perform(operation, deadlineMs)
    return operation.mayUseAnyName
      ? alone(run)
      : new PipelinedJob(this.#multi.withWatched(operation.names), run)
  }

  /**
   * phpredis ignores an error that replaces EXEC's array of replies, so it gets the error inside the array.
   * After WATCH the error always replaces the array, because programs then take any array for success.
   */
  #exec(): PipelinedJob {
    const { length, isWatching } = this.#multi
    const { names, run } = this.#jobOf(this.#multi.close())
    return new PipelinedJob(names, run, this.#mayBePhpredis && !isWatching ? length : 0)
  }

  #ping(words: CommandWords): PipelinedJob {
    const operation = keyOperationOf(words, this.#database)
    const isSubscriber = this.version === 2 && this.#subscriptions.count > 0
    return this.#ifHealthy((deadlineMs) =>
      isSubscriber ? ['pong', words[1] ?? ''] : this.#access.perform(operation, deadlineMs),
    )
  }

  /**
   * Fails the command if the node has no leader. Load balancers and pools use such commands as health checks,
   * without a credential.
   */
  #ifHealthy(run: PipelinedJob['run']): PipelinedJob {
    return new PipelinedJob([], async (deadlineMs) => {
      if (!(await this.#options.health.isHealthy)) throw NO_LEADER
      return await run(deadlineMs)
    })
  }

  get #listing(): ListingContext {
    const { slice } = this.#accessOptions
    return { access: this.#access, database: this.#database, cursors: this.#options.cursors, slice }
  }

  async #changeSubscriptions(words: CommandWords): Promise<RespReply> {
    const reply = await this.#subscriptions.change(words, this.#access, this.#database)
    if (this.#subscriptions.wantsSwitches && !this.#isClosed)
      this.#options.monitor.subscribe(this.#onNodeLost)
    else this.#options.monitor.unsubscribe(this.#onNodeLost)
    return reply
  }

  /**
   * Announces this node as the new master, if a read on the client's behalf confirms that it has a majority.
   */
  readonly #onNodeLost = (address: string): void => {
    this.#access.read([]).then(
      () => this.#pipeline.push(this.#subscriptions.switchMessages(address, this.#options.addresses.own)),
      () => undefined,
    )
  }

  async #hello([, version = `${this.version}`, ...options]: CommandWords): Promise<RespReply> {
    if (version !== '2' && version !== '3') throw new RespError('NOPROTO unsupported protocol version')
    while (options.length > 0) {
      const option = options.shift()!.toUpperCase()
      if (option === 'AUTH' && options.length >= 2) await this.#authenticate(options.splice(0, 2)[1]!)
      else if (option === 'SETNAME' && options.length >= 1) this.#setName(options.shift()!)
      else throw SYNTAX_ERROR
    }
    this.version = version === '3' ? 3 : 2
    return helloReply(this.version, this.#options.id)
  }

  /**
   * The user name is ignored: the token says who the client is. The core checks the token again with every
   * call.
   */
  async #authenticate(token: string): Promise<RespReply> {
    const access = new KeyAccess(this.#accessOptions, `Bearer ${token}`)
    try {
      await access.read([])
    } catch (error) {
      if (!(error instanceof RespError && error.text.startsWith('NOAUTH'))) throw error
      throw new RespError(error.text.replace(/^[^.]*/, 'WRONGPASS invalid username-password pair'))
    }
    this.#access = access
    return OK
  }

  #select(database: string): RespReply {
    this.#database = databaseOf(database)
    return OK
  }

  #client(words: CommandWords): RespReply {
    switch (words[1]!.toUpperCase()) {
      case 'SETNAME':
        checkArity(words, [2, 2])
        return this.#setName(words[2]!)
      case 'GETNAME':
        return this.#name || null
      case 'ID':
        return this.#options.id
      case 'SETINFO':
        if (words[2]?.toUpperCase() === 'LIB-NAME') this.#mayBePhpredis = /phpredis/i.test(words[3] ?? '')
        return OK
      default:
        return asProbe(unknownSubcommand(words[1]!))
    }
  }

  #setName(name: string): RespReply {
    if (/[^!-~]/.test(name))
      throw new RespError('ERR Client names cannot contain spaces, newlines or special characters.')
    this.#name = name.slice(0, NAME_BYTES_MAX)
    return OK
  }

  #quit(): RespReply {
    this.#pipeline.end()
    return OK
  }

  #script(words: CommandWords): RespReply {
    const [, subcommand, ...args] = words
    const { scripts } = this.#options
    switch (subcommand!.toUpperCase()) {
      case 'LOAD':
        checkArity(words, [2, 2])
        return scripts.load(args[0]!)
      case 'EXISTS':
        return args.map((sha) => Number(scripts.get(sha) !== undefined))
      default:
        return unknownSubcommand(subcommand!)
    }
  }

  #watch(keys: readonly string[]): PipelinedJob {
    if (this.#multi.isOpen) throw new RespError('ERR WATCH inside MULTI is not allowed')
    return this.#multi.watch(keys, this.#database, this.#access)
  }
}
