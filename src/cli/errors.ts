import { inspect } from 'node:util'
import { CommanderError } from 'commander'
import { LockkeeperError } from '../client/errors.js'
import { DamagedBackupError } from '../cluster/recovery/backup/format.js'
import { SameClusterError } from '../cluster/recovery/backup/same-cluster-error.js'
import { FeatureLevelError } from '../machine/cluster/feature-level.js'
import { ClockBehindError } from '../platform/clock-behind-error.js'
import { ConfigError } from '../platform/config/config-error.js'
import { DataError } from '../platform/data-error.js'
import { messageOf } from '../platform/error-message.js'
import { ListenError } from '../platform/net/listen.js'
import { RunsElsewhereError } from '../platform/runs-elsewhere-error.js'
import { CredentialsError } from '../platform/tls/credential-files.js'
import { CliError, EXIT, SkippedError } from './exit-codes.js'
import { printError } from './printing/print.js'

/**
 * Prints an error and returns its exit code. An unexpected error is a bug, so it is printed with its stack
 * and causes.
 */
export function reportError(error: unknown): number {
  // Commander has already printed its message.
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : EXIT.usage
  if (error instanceof SkippedError) return error.exitCode
  const exitCode = exitCodeOf(error)
  printError(exitCode === undefined ? `unexpected error: ${inspect(error)}` : messageOf(error))
  return exitCode ?? EXIT.fatal
}

/** Returns undefined for an unexpected error. */
export function exitCodeOf(error: unknown): number | undefined {
  if (error instanceof CliError) return error.exitCode
  if (error instanceof LockkeeperError) return EXIT_OF_CLIENT[error.code] ?? EXIT.fatal
  if (error instanceof DamagedBackupError) return EXIT.damaged
  // A service manager retries after this exit code, unlike `EXIT.config`, and the credential files may be
  // replaced by then.
  if (error instanceof CredentialsError) return EXIT.noInput
  if (error instanceof ListenError || error instanceof DataError || error instanceof FeatureLevelError)
    return EXIT.fatal
  const isConfig = [ConfigError, SameClusterError, ClockBehindError, RunsElsewhereError].some(
    (kind) => error instanceof kind,
  )
  return isConfig ? EXIT.config : undefined
}

/** The exit code for each client error. An unlisted error indicates a bug in the cluster or the client. */
const EXIT_OF_CLIENT: Readonly<Partial<Record<LockkeeperError['code'], number>>> = {
  TIMEOUT: EXIT.tempFail,
  SESSION_LOST: EXIT.tempFail,
  SESSION_EXPIRED: EXIT.tempFail,
  LOCK_LOST: EXIT.lost,
  NOT_HELD: EXIT.tempFail,
  CONFLICT: EXIT.conflict,
  DEADLOCK: EXIT.tempFail,
  LIMIT: EXIT.conflict,
  INVALID: EXIT.usage,
  WRONG_CLUSTER: EXIT.config,
  UNSUPPORTED: EXIT.config,
  NOT_CONNECTED: EXIT.unavailable,
  UNREACHABLE: EXIT.unavailable,
  NO_LEADER: EXIT.unavailable,
  STOPPING: EXIT.unavailable,
  NOT_READY: EXIT.tempFail,
  BUSY: EXIT.unavailable,
  UNAUTHENTICATED: EXIT.noPermission,
  PERMISSION_DENIED: EXIT.noPermission,
}
