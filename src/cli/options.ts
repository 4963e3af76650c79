import { type Command, InvalidArgumentError, Option } from 'commander'
import { LIMITS } from '../machine/commands/limits.js'
import { LOG_LEVELS, type LogLevel } from '../platform/debugging.js'
import { srvNameOf } from '../platform/dns/names.js'
import { addressProblem, plainAddresses } from '../platform/input/addresses.js'
import { unquoted } from '../platform/input/text.js'
import type { JobFlags } from './jobs/wrapper/job.js'
import { duration, nodeNumber, validLabel, wholeNumber } from './parsers.js'

/** The addresses in cluster-configs/three.yaml. */
export const DEFAULT_ADDRESSES: readonly string[] = ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']
/** The shortest `--ttl`. Less would leave no time to stop the command when the lock is lost. */
const TTL_MS_MIN = 1_000
/** The limit of `--max-hold`. Node.js timers can't exceed 24.8 days. */
const MAX_HOLD_MS_MAX = 24 * 24 * 60 * 60 * 1000

function addresses(text: string): string[] {
  const all = plainAddresses(text)
  const wrong = all.find((each) => srvNameOf(each) === undefined && addressProblem(each) !== undefined)
  if (wrong === undefined && all.length > 0) return all
  // Refuse an empty value rather than use the default, because a lock in the wrong cluster protects nothing.
  const problem =
    wrong === undefined ? 'It is empty' : `"${wrong}" is not host:port: it ${addressProblem(wrong)}`
  throw new InvalidArgumentError(
    `${problem}. Separate addresses by commas, for example ${DEFAULT_ADDRESSES.join(',')}.`,
  )
}

/** The global `--connect` option. */
export function defaultConnectOption(): Option {
  return new Option('--connect <addresses>', 'nodes, as host:port separated by commas')
    .argParser(addresses)
    .env('LOCKKEEPER_ADDRESSES')
    .default(DEFAULT_ADDRESSES, DEFAULT_ADDRESSES.join(','))
}

/** The global `--tls` option. It sets the environment variable that the client library reads. */
export function tlsOption(): Option {
  const description = 'directory with ca.crt, tls.crt and tls.key (default: $LOCKKEEPER_TLS, or no TLS)'
  return new Option('--tls <directory>', description).argParser((directory) => {
    process.env.LOCKKEEPER_TLS = directory
    return directory
  })
}

/** The global `--token-file` option. It sets the environment variable that the client library reads. */
export function tokenFileOption(): Option {
  const description = 'file with a token, read for each connection (default: $LOCKKEEPER_AUTH_TOKEN_FILE)'
  return new Option('--token-file <file>', description).argParser((file) => {
    process.env.LOCKKEEPER_AUTH_TOKEN_FILE = file
    return file
  })
}

export function configOption(): Option {
  return new Option('--config <file>', 'configuration file; see cluster-configs/three.yaml')
    .env('LOCKKEEPER_CONFIG')
    .makeOptionMandatory()
}

export function nodeOption(): Option {
  return new Option('--node <id>', 'number of this node in the configuration')
    .argParser(nodeNumber)
    .env('LOCKKEEPER_NODE')
    .makeOptionMandatory()
}

/** A single command's `--connect` option, which overrides the global one. */
export function connectOption(): Option {
  const description =
    'nodes, as host:port separated by commas (default: $LOCKKEEPER_ADDRESSES, or nodes on this machine)'
  return new Option('--connect <addresses>', description).argParser(addresses)
}

/** Returns the addresses of the command, or else of the nearest command above it that has any. */
export function addressesOf(command: Command): string[] {
  return command.opts().connect ?? addressesOf(command.parent!)
}

export interface JsonFlag {
  readonly json?: boolean
}

export function jsonOption(what = 'one object'): Option {
  return new Option('--json', `print ${what} as JSON`)
}

export function logLevel(text: string): LogLevel {
  const name = unquoted(text).toLowerCase().replace('warning', 'warn')
  const level = LOG_LEVELS.find((each) => each === name)
  if (level !== undefined) return level
  throw new InvalidArgumentError(`Allowed choices are ${LOG_LEVELS.join(', ')}.`)
}

export function logLevelOption(level: LogLevel): Option {
  return new Option('--log-level <level>', 'minimum level of log lines on stderr')
    .choices(LOG_LEVELS)
    .argParser(logLevel)
    .default(level)
}

/** The flags of commands that hold a lock for a job. */
export interface HoldFlags extends JobFlags {
  readonly label?: string
  readonly maxHold?: number
  readonly quiet?: boolean
}

export function waitOption(): Option {
  const description =
    'give up after this time; 0: do not wait (default: no limit). Without a leader: at least 2s; 5s for 0 and by default'
  return new Option('--wait <duration>', description).argParser(duration(0, LIMITS.waitMsMax))
}

export function quietOption(): Option {
  return new Option('--quiet', 'do not explain a long wait, nor that --wait 0 finds the name taken')
}

export function addJobOptions(
  command: Command,
  labelHelp = 'shown by "lockkeeper locks" (default: the command)',
): Command {
  return command
    .addOption(ttlOption())
    .option('--label <text>', labelHelp, validLabel)
    .addOption(leaveRunningOption())
    .addOption(killAfterOption())
    .addOption(signalAllOption())
}

function ttlOption(): Option {
  const description = 'if this machine fails, the lock is free after this time'
  return new Option('--ttl <duration>', description)
    .argParser(duration(TTL_MS_MIN, LIMITS.ttlMsMax))
    .default(10_000, '10s')
}

export function leaveRunningOption(): Option {
  return new Option('--leave-running', 'when the command ends by itself, let its background processes go on')
}

export function killAfterOption(): Option {
  const description = 'kill the command and its workers this long after a signal to stop (default: no limit)'
  return new Option('--kill-after <duration>', description).argParser(duration(1, LIMITS.waitMsMax))
}

export function maxHoldOption(): Option {
  const description =
    'end the job and free the name after this time without a report of progress (default: no limit)'
  return new Option('--max-hold <duration>', description).argParser(duration(1, MAX_HOLD_MS_MAX))
}

export function atLeastOption(): Option {
  return new Option(
    '--at-least <duration>',
    'begin no run within this time of the start of another',
  ).argParser(duration(1, LIMITS.nameAttributeMsMax))
}

export function priorityOption(): Option {
  return new Option('--priority <n>', 'from 0 to 255; the highest is granted first')
    .argParser(wholeNumber(0, LIMITS.priorityMax))
    .default(0)
}

export function lockDelayOption(): Option {
  return new Option('--lock-delay <duration>', 'if the lock is lost, grant it to nobody for this long')
    .argParser(duration(0, LIMITS.nameAttributeMsMax))
    .default(0, '0s')
}

export function signalAllOption(): Option {
  return new Option(
    '--signal-all',
    'send the first signal to stop to every process of the job, not only to its group',
  )
}

export interface NoteFlag {
  readonly note?: string
}

export interface HolderFlags extends NoteFlag {
  readonly token?: number
}

export function noteOption(): Option {
  return new Option('--note <text>', 'your reason and name, for holders and "lockkeeper show"').argParser(
    validLabel,
  )
}

export function tokenOption(): Option {
  const description = 'only the holder or member with this fencing token (default: all holders)'
  return new Option('--token <token>', description).argParser(wholeNumber(1, Number.MAX_SAFE_INTEGER))
}
