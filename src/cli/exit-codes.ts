import { constants } from 'node:os'

/**
 * Exit codes of our own, with the numbers of sysexits(3) where their meaning fits; and those of env(1) for a command that
 * cannot be run.
 */
export const EXIT = {
  /** The command line or a request is invalid. */
  usage: 64,
  /** `verify`, `restore`, `backup`, `audit verify`: data on the disk or in the file is damaged. */
  damaged: 65,
  /**
   * `verify`: the directory is in use, unreadable or not a node's. `restore`, `audit verify`: the files cannot be read.
   */
  noInput: 66,
  /** No node answered, there is no leader, the cluster is overloaded, or another change of the members is in progress. */
  unavailable: 69,
  /** The node could not start or stopped itself, a file or a data directory cannot be written, or an unexpected error. */
  fatal: 70,
  /** The request can't be granted as it is: the name is in use in another way, or a limit is reached. */
  conflict: 73,
  /** The lock was lost, and the command was stopped. */
  lost: 74,
  /** The lock is taken, the request timed out, the session was lost, or it may succeed later for another reason. */
  tempFail: 75,
  /** The credential is not accepted, or its owner has no permission. `can`: the user has none. */
  noPermission: 77,
  /** The configuration is invalid, the clock is behind, the addresses are of another cluster, or a node does not support the request. */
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

/** Another host has the lock, and the user has asked for no message about that. */
export class SkippedError extends CliError {
  constructor() {
    super(EXIT.tempFail, 'the lock is taken')
  }
}

/** 128 + n for signal n, as in a shell. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal]
}

/** The exit code of a child process, to be passed on; `code` is null exactly if `signal` is not. */
export function exitCodeOfChild(code: number | null, signal: NodeJS.Signals | null): number {
  return signal === null ? (code ?? EXIT.fatal) : exitCodeOfSignal(signal)
}
