/** The commands on keys, whether a client, a script or a transaction runs them. */
import type { KeyLifetime } from '../../../protocol/key-calls.js'
import { hasCondition } from '../data-writes.js'
import { notForLocks, SYNTAX_ERROR, unconditionalSet, unknownCommand, wrongArguments } from '../errors.js'
import type { CommandWords } from '../resp/command-reader.js'
import { OK, quoted, RespError, type RespReply, RespStatus } from '../resp/reply.js'
import { type Arity, checkArity, integerOf, nameOfKey, ttlMsOf } from './arguments.js'
import { countOfField, hashOf, incrementField } from './lock-hash.js'
import type { Overlay } from './overlay.js'
import { removesLatch } from './redisson.js'

interface KeyCommand {
  readonly arity: Arity
  readonly isKey: (index: number) => boolean
  /**
   * In `args`, keys are replaced by lock names. An error that a script may catch must be thrown before the
   * first write.
   */
  readonly run: (overlay: Overlay, args: readonly [string, ...string[]]) => RespReply
}

const FOREVER: KeyLifetime = { kind: 'forever' }
const PONG = new RespStatus('PONG')

const withKeys =
  (isKey: KeyCommand['isKey']) =>
  (arity: Arity, run: KeyCommand['run']): KeyCommand => ({ arity, isKey, run })
const withNoKey = withKeys(() => false)
const withOneKey = withKeys((index) => index === 0)
const withOnlyKeys = withKeys(() => true)
const withPairs = withKeys((index) => index % 2 === 0)

const count = (names: readonly string[], test: (name: string) => boolean): number => names.filter(test).length
const remove = withOnlyKeys([1], (overlay, names) => count(names, (name) => overlay.remove(name)))

const KEY_COMMANDS = new Map<string, KeyCommand>(
  Object.entries({
    PING: withNoKey([0, 1], (_, [text]) => text ?? PONG),
    ECHO: withNoKey([1, 1], (_, [text]) => text),
    GET: withOneKey([1, 1], (overlay, [name]) => overlay.examine(name)),
    MGET: withOnlyKeys([1], (overlay, names) => names.map((name) => overlay.examine(name))),
    EXISTS: withOnlyKeys([1], (overlay, names) => count(names, (name) => overlay.examine(name) !== null)),
    GETRANGE: withOneKey([3, 3], getRange),
    TTL: timeToLive(1_000),
    PTTL: timeToLive(1),
    FENCE: withOneKey([2, 2], (overlay, [name, value]) =>
      overlay.tokenOf(name, hashOf(overlay, name)?.field === value ? overlay.examine(name)! : value!),
    ),
    HGET: withOneKey(
      [2, 2],
      (overlay, [name, field]) => countOfField(overlay, name, field!)?.toString() ?? null,
    ),
    HEXISTS: withOneKey([2, 2], (overlay, [name, field]) => {
      overlay.isWokenByRelease = true
      return Number(countOfField(overlay, name, field!) !== undefined)
    }),
    HINCRBY: withOneKey([3, 3], (overlay, [name, field, step]) =>
      incrementField(overlay, name, field!, step!),
    ),
    SET: withOneKey([2], set),
    SETEX: setWithTtl('setex', 1_000),
    PSETEX: setWithTtl('psetex', 1),
    SETNX: withOneKey([2, 2], setAllIfAbsent),
    MSETNX: withPairs([2], setAllIfAbsent),
    MSET: withPairs([2], (overlay, args) => {
      for (const [name, value] of pairsOf(args, 'mset')) overlay.put(name, value, FOREVER)
      return OK
    }),
    EXPIRE: expire(1_000),
    PEXPIRE: expire(1),
    PUBLISH: withNoKey([2, 2], (overlay) => {
      overlay.publishes = true
      return 0
    }),
    DEL: remove,
    UNLINK: remove,
    DELEX: withOneKey([1], removeIfEqual),
  }),
)

/** A command, script or transaction. It may be evaluated several times, each against a new overlay. */
export interface KeyOperation {
  /** The names that the operation is known to use. */
  readonly names: readonly string[]
  /** True if a script declares no keys, and so may take them from its arguments. */
  readonly mayUseAnyName?: boolean
  /** True for a script or a transaction. */
  readonly isCompound?: boolean
  /**
   * Set for a script that extends unrelated locks: one operation per lock, which replies with `[1]` or `[0]`.
   */
  readonly extensions?: readonly KeyOperation[]
  readonly run: (overlay: Overlay) => RespReply
}

export function keyOperationOf(words: CommandWords, database: number): KeyOperation {
  if (removesLatch(words)) return { names: [], run: () => 0 }
  const command = KEY_COMMANDS.get(words[0].toUpperCase())
  if (command === undefined) throw unknownCommand(words[0])
  checkArity(words, command.arity)
  const args = words.slice(1).map((word, index) => (command.isKey(index) ? nameOfKey(word, database) : word))
  return {
    names: args.filter((_, index) => command.isKey(index)),
    run: (overlay) => command.run(overlay, args as [string, ...string[]]),
  }
}

function getRange(overlay: Overlay, [name, from, to]: readonly [string, ...string[]]): RespReply {
  const [start, end] = [integerOf(from!), integerOf(to!)]
  const value = overlay.examine(name) ?? ''
  const placeOf = (place: number): number => (place < 0 ? Math.max(0, value.length + place) : place)
  return end < start && start < 0 ? '' : value.slice(placeOf(start), placeOf(end) + 1)
}

function timeToLive(unitMs: number): KeyCommand {
  return withOneKey([1, 1], (overlay, [name]) => {
    if (overlay.examine(name) === null) return -2
    const leftMs = overlay.ttlLeftMs(name)
    return leftMs === undefined ? -1 : Math.round(leftMs / unitMs)
  })
}

interface SetOptions {
  condition?: string
  expected?: string
  expiry?: string
  time?: string
  returnsOld?: boolean
}

function setOptionsOf(words: readonly string[]): SetOptions {
  const options: SetOptions = {}
  for (let index = 0; index < words.length; index++) {
    const option = words[index]!.toUpperCase()
    const argument = (): string => words[++index] ?? throwSyntaxError()
    if (option === 'GET') options.returnsOld = true
    else if (['NX', 'XX', 'IFEQ'].includes(option) && option === (options.condition ?? option)) {
      options.condition = option
      if (option === 'IFEQ') options.expected = argument()
    } else if (['EX', 'PX', 'KEEPTTL'].includes(option) && option === (options.expiry ?? option)) {
      options.expiry = option
      if (option !== 'KEEPTTL') options.time = argument()
    } else if (['EXAT', 'PXAT', 'IFNE', 'IFDEQ', 'IFDNE'].includes(option))
      throw (hasCondition(words) ? notForLocks : unconditionalSet)(`SET with ${option} is not supported`)
    else throwSyntaxError()
  }
  return options
}

function throwSyntaxError(): never {
  throw SYNTAX_ERROR
}

function set(overlay: Overlay, [name, value, ...words]: readonly [string, ...string[]]): RespReply {
  const { condition, expected, expiry, time, returnsOld } = setOptionsOf(words)
  const withoutTime: KeyLifetime = expiry === undefined ? FOREVER : { kind: 'unchanged' }
  const lifetime = time === undefined ? withoutTime : lifetimeOf(time, expiry === 'EX' ? 1_000 : 1, 'set')
  if (condition === undefined && returnsOld) throw unconditionalSet('SET with GET needs NX, XX or IFEQ')
  const old = condition === undefined ? null : overlay.examine(name)
  const holds = condition === 'XX' ? old !== null : old === (expected ?? null)
  if (holds) overlay.put(name, value!, lifetime)
  return returnsOld ? old : holds ? OK : null
}

function setWithTtl(command: string, unitMs: number): KeyCommand {
  return withOneKey([3, 3], (overlay, [name, time, value]) => {
    overlay.put(name, value!, lifetimeOf(time!, unitMs, command))
    return OK
  })
}

function lifetimeOf(time: string, unitMs: number, command: string): KeyLifetime {
  const ttlMs = ttlMsOf(time, unitMs)
  if (ttlMs <= 0) throw new RespError(`ERR invalid expire time in '${command}' command`)
  return { kind: 'ttl', ttlMs }
}

function setAllIfAbsent(overlay: Overlay, args: readonly string[]): RespReply {
  const pairs = pairsOf(args, 'msetnx')
  if (pairs.some(([name]) => overlay.examine(name) !== null)) return 0
  for (const [name, value] of pairs) overlay.put(name, value, FOREVER)
  return 1
}

function pairsOf(args: readonly string[], command: string): (readonly [name: string, value: string])[] {
  if (args.length % 2 !== 0) throw wrongArguments(command)
  return Array.from({ length: args.length / 2 }, (_, index) => [args[2 * index]!, args[2 * index + 1]!])
}

function expire(unitMs: number): KeyCommand {
  return withOneKey([2], (overlay, [name, time, option]) => {
    if (option !== undefined) throw notForLocks(`EXPIRE with ${quoted(option)} is not supported`)
    const ttlMs = ttlMsOf(time!, unitMs)
    return Number(ttlMs > 0 ? overlay.expire(name, ttlMs) : overlay.remove(name))
  })
}

function removeIfEqual(overlay: Overlay, args: readonly [string, ...string[]]): RespReply {
  const [name, condition, expected] = args
  if (condition === undefined) return Number(overlay.remove(name))
  if (args.length !== 3) throw wrongArguments('delex')
  if (condition.toUpperCase() !== 'IFEQ')
    throw notForLocks(`DELEX with ${quoted(condition)} is not supported`)
  return Number(overlay.examine(name) === expected && overlay.remove(name))
}
