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
 * Logs of earlier releases may have a number after the commands, which is ignored. The commands of a batch stay packed until they are applied: the leader orders them without decoding them.
 */
const FORMAT = 1
const BATCH_FIELDS = 4

const isWhole = Number.isSafeInteger as (value: unknown) => value is number

const UNKNOWN: Command = { op: 'unknown' }
/** From this number on, commands are requests of sessions. Each of them begins with the numbers of its request. */
const REQUESTS_FROM = 64
/** The first bytes of a batch that is one `registerDisk`: an array of one, an array of three, and the opcode. */
const REGISTRATION_START = Buffer.from(
  encodeCommands([{ op: 'registerDisk', node: 1, disk: 1 }]).subarray(0, 3),
)
const NO_REGISTRATIONS: readonly RegisterDisk[] = []
/** A migrated entry has records in place of commands, and its time is in them. */
const NO_BATCHES: Payload = { at: 0, batches: [] }

export interface Payload {
  /** The cluster's clock, in milliseconds. */
  readonly at: number
  readonly batches: readonly ProposalBatch[]
}

export function encodePayload(at: number, batches: readonly ProposalBatch[]): Uint8Array {
  const fields: unknown[] = [FORMAT, at]
  for (const batch of batches) fields.push(batch.origin, batch.first, batch.count, batch.commands)
  // The entry stays in memory for long, and msgpackr returns a view of a buffer that is four times as large.
  return new Uint8Array(pack(fields))
}

/**
 * Why no node of this version could apply an entry with this payload; undefined if it can be applied. Only the state
 * machine knows whether the time goes back.
 */
export function payloadProblem(bytes: Uint8Array): string | undefined {
  // Entries without commands have no payload.
  if (bytes.length === 0) return undefined
  try {
    decodePayload(bytes)
    return undefined
  } catch (error) {
    if (error instanceof PayloadError) return error.message
    throw error
  }
}

/** Throws a `PayloadError` if the bytes can't be read. The entry's checksum was right, so it is a bug, not the disk. */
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
 * Appends exactly `count` commands to `into`, the same on every node. A command that can't be read, or is above this feature level, becomes `unknown` or
 * `unknownRequest`, which the machine refuses: a malformed command must not stop one node after the other (fault 12).
 * `sizes`: how many fields each command has at each feature level, its opcode included. Tests pass those of another version.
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

/** A request keeps its numbers, so that its reply is stored. */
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
 * The commands of all batches, in their order. A command that its batch must not contain becomes `unknown`, the same on every node.
 * Otherwise any node could remove the addresses of members or raise the feature level. `onForbidden` is
 * called once for a batch.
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

/** Only the leader changes cluster settings. A node registers its own disk and no other, in a batch that `registrationsIn` finds. */
function mayCarry(batch: ProposalBatch, command: Command): boolean {
  if (command.op === 'registerDisk') return command.node === batch.origin && isRegistration(batch)
  return isOfLeader(batch) || traitsOf(command).proposer === 'any node'
}

/**
 * The disk registrations in the payload of an entry. Every entry is examined when it is added to the log, megabytes of them in one turn. So
 * the commands of clients are not decoded, even if they contain the bytes of a registration.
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
