import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'
import {
  COMMAND_SIZES,
  type Command,
  type RegisterDisk,
  readCommand,
  writeCommand,
} from '../machine/commands/generated.js'
import { DataError } from '../platform/data-error.js'
import { traitsOf } from './command-traits/command-traits.js'
import { isMigrated } from './migrated-entry.js'
import { pack, unpackFromPeer } from './msgpack.js'
import { BATCH_COMMANDS_MAX, isOfLeader, type ProposalBatch } from './ports/proposal-batch.js'

/**
 * The payload of a log entry. It outlives the process that wrote it, so it is defined field by field and
 * starts with a format version:
 *
 *     payload  = [1, at, origin, first, count, commands, origin, first, count, commands, …]
 *     commands = msgpack of [[opcode, field, …], …]
 *
 * The leader orders batches without decoding their commands. In logs of earlier releases, the `commands`
 * array may end with an extra number, which is ignored.
 */
const FORMAT = 1
const BATCH_FIELDS = 4

const isWhole = Number.isSafeInteger as (value: unknown) => value is number

const UNKNOWN: Command = { op: 'unknown' }
/** Opcodes from this number on are requests of sessions, which begin with session, key, slot and seq. */
const REQUESTS_FROM = 64
/** The first bytes of a batch that contains only a `registerDisk`: two array headers and the opcode. */
const REGISTRATION_START = Buffer.from(
  encodeCommands([{ op: 'registerDisk', node: 1, disk: 1 }]).subarray(0, 3),
)
const NO_REGISTRATIONS: readonly RegisterDisk[] = []
/** What a migrated entry decodes to: it has records instead of batches. */
const NO_BATCHES: Payload = { at: 0, batches: [] }

export interface Payload {
  /** The cluster time, in ms. */
  readonly at: number
  readonly batches: readonly ProposalBatch[]
}

export function encodePayload(at: number, batches: readonly ProposalBatch[]): Uint8Array {
  const fields: unknown[] = [FORMAT, at]
  for (const batch of batches) fields.push(batch.origin, batch.first, batch.count, batch.commands)
  // Copy the result, because the entry stays in memory and msgpackr returns a view of a much larger buffer.
  return new Uint8Array(pack(fields))
}

/**
 * Returns why this version cannot apply the payload, or undefined if it can. It does not check whether the
 * time goes backwards.
 */
export function payloadProblem(bytes: Uint8Array): string | undefined {
  if (bytes.length === 0) return undefined
  try {
    decodePayload(bytes)
    return undefined
  } catch (error) {
    if (error instanceof PayloadError) return error.message
    throw error
  }
}

/** Throws a `PayloadError` if the bytes cannot be read. */
export function decodePayload(bytes: Uint8Array): Payload {
  if (isMigrated(bytes)) return NO_BATCHES
  const [format, at, ...fields] = unpackFromPeer(bytes)
  if (format !== FORMAT) {
    throw new PayloadError(
      `log entry of format ${typeof format === 'number' ? format : 'unknown'}; this version reads format ${FORMAT}: upgrade this node`,
    )
  }
  if (!isWhole(at) || at < 0) throw new PayloadError(`the time of a log entry is ${at}`)
  const batches: ProposalBatch[] = []
  for (let k = 0; k < fields.length; k += BATCH_FIELDS)
    batches.push(toBatch(fields.slice(k, k + BATCH_FIELDS)))
  return { at, batches }
}

function toBatch([origin, first, count, commands]: readonly unknown[]): ProposalBatch {
  const isBatch =
    isWhole(origin) && isWhole(first) && isWhole(count) && count >= 1 && count <= BATCH_COMMANDS_MAX
  if (isBatch && commands instanceof Uint8Array) return { origin, first, count, commands }
  throw new PayloadError('a log entry has a batch that cannot be read')
}

export class PayloadError extends DataError {
  override readonly name = 'PayloadError'
}

export function encodeCommands(commands: readonly Command[]): Uint8Array {
  return pack(commands.map(writeCommand))
}

/**
 * Appends exactly `count` commands to `into`, with the same result on every node. A command that is
 * unreadable or above this feature level becomes `unknown` or `unknownRequest`, which the state machine
 * refuses. Throwing instead would stop one node after another (fault 12). Tests pass the `sizes` of another
 * version.
 */
export function decodeCommands(
  bytes: Uint8Array,
  count: number,
  into: Command[],
  level: number,
  sizes: typeof COMMAND_SIZES = COMMAND_SIZES,
): void {
  const tuples = unpackFromPeer(bytes)
  for (let k = 0; k < count; k++) {
    const tuple = tuples[k]
    if (!Array.isArray(tuple)) {
      into.push(UNKNOWN)
      continue
    }
    into.push((isKnown(tuple, level, sizes) ? readCommand(tuple) : undefined) ?? unknown(tuple))
  }
}

function isKnown(tuple: readonly unknown[], level: number, sizes: typeof COMMAND_SIZES): boolean {
  const number = tuple[0]
  const byLevel = typeof number === 'number' ? sizes[number] : undefined
  return byLevel !== undefined && tuple.length <= byLevel[Math.min(level, byLevel.length) - 1]!
}

/**
 * Returns the placeholder for an unreadable command. A session's request keeps its slot and seq, so that its
 * refusal is stored.
 */
function unknown([number, session, key, slot, seq]: readonly unknown[]): Command {
  const isRequest = typeof number === 'number' && number >= REQUESTS_FROM
  const hasNumbers =
    typeof session === 'number' &&
    typeof key === 'number' &&
    typeof slot === 'number' &&
    typeof seq === 'number'
  return isRequest && hasNumbers ? { op: 'unknownRequest', session, key, slot, seq } : UNKNOWN
}

/**
 * Decodes the commands of all batches, in order. A command that its batch may not carry becomes `unknown`;
 * otherwise any node could remove members' addresses or raise the feature level. `onForbidden` is called at
 * most once per batch.
 */
export function commandsOf(
  batches: readonly ProposalBatch[],
  level: number,
  onForbidden: (batch: ProposalBatch, op: Command['op']) => void = () => undefined,
): Command[] {
  const commands: Command[] = []
  for (const batch of batches) {
    const start = commands.length
    decodeCommands(batch.commands, batch.count, commands, level)
    let forbidden: Command | undefined
    for (let k = start; k < commands.length; k++) {
      if (mayCarry(batch, commands[k]!)) continue
      forbidden ??= commands[k]!
      commands[k] = UNKNOWN
    }
    if (forbidden !== undefined) onForbidden(batch, forbidden.op)
  }
  return commands
}

/**
 * Only the leader may change cluster settings. A node may register only its own disk, in a batch that
 * `registrationsIn` can find.
 */
function mayCarry(batch: ProposalBatch, command: Command): boolean {
  if (command.op === 'registerDisk') return command.node === batch.origin && isRegistration(batch)
  return isOfLeader(batch) || traitsOf(command).proposer === 'any node'
}

/**
 * Returns the disk registrations in a payload. It avoids decoding the commands of clients, because it may
 * scan megabytes of new entries at once.
 */
export function registrationsIn(payload: Uint8Array): readonly RegisterDisk[] {
  const { buffer, byteOffset, length } = payload
  if (!Buffer.from(buffer, byteOffset, length).includes(REGISTRATION_START)) return NO_REGISTRATIONS
  const commands = commandsOf(decodePayload(payload).batches.filter(isRegistration), FEATURE_LEVEL)
  return commands.filter((command) => command.op === 'registerDisk')
}

function isRegistration({ commands }: ProposalBatch): boolean {
  return REGISTRATION_START.equals(commands.subarray(0, REGISTRATION_START.length))
}
