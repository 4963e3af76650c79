import { constants } from 'node:os'

/** The exit codes follow sysexits(3) where they fit, and env(1) for a command that cannot be run. */
export const EXIT = {
  /** The command line or a request is invalid. */
  usage: 64,
  /** A data directory, backup or audit log is damaged. */
  damaged: 65,
  /** An input file or directory is missing, unreadable, in use or of the wrong kind. */
  noInput: 66,
  /**
   * No node answered, there is no leader, the cluster is overloaded, or another membership change is in
   * progress.
   */
  unavailable: 69,
  /**
   * The node could not start or stopped itself, a file cannot be written, or an unexpected error occurred.
   */
  fatal: 70,
  /** The request can't be granted as it is: the name is in use in another way, or a limit is reached. */
  conflict: 73,
  /** The lock was lost, and the command was stopped. */
  lost: 74,
  /**
   * The failure is temporary: for example, the lock is taken, the request timed out, or the session was lost.
   */
  tempFail: 75,
  /** The credential is rejected or lacks a permission, or `can` answers no. */
  noPermission: 77,
  /**
   * The configuration is invalid, the clock is behind, the addresses belong to another cluster, or a node
   * does not support the request.
   */
  config: 78,
  notExecutable: 126,
  notFound: 127,
} as const

/** An expected error: `message` is for the user, and says what happened and what to do. */
export class CliError extends Error {
  override readonly name = 'CliError'

  constructor(
    readonly exitCode: number,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options)
  }
}

/** The lock is taken, and `--quiet` suppresses the message. */
export class SkippedError extends CliError {
  constructor() {
    super(EXIT.tempFail, 'the lock is taken')
  }
}

/** Returns 128 + n for signal n, as a shell does. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal]
}

/** Returns a child's exit code as a shell would. Exactly one of `code` and `signal` is null. */
export function exitCodeOfChild(code: number | null, signal: NodeJS.Signals | null): number {
  return signal === null ? (code ?? EXIT.fatal) : exitCodeOfSignal(signal)
}
