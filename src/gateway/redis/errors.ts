import { wasNotDone } from '../../protocol/key-calls.js'
import type { CodeName, RefusalError } from '../../protocol/refusal.js'
import { DATA_WRITES } from './data-writes.js'
import { bytesOfText, ProbeError, quoted, RespError, UnsupportedError } from './resp/reply.js'

/** These errors have the same texts as in Redis. */
export const SYNTAX_ERROR = new RespError('ERR syntax error')
export const NOT_AN_INTEGER = new RespError('ERR value is not an integer or out of range')
export const EXEC_ABORTED = new RespError('EXECABORT Transaction discarded because of previous errors.')

/**
 * This node can't serve right now. The connection ends after the reply, so that the client tries another
 * node.
 */
export class NodeDownError extends RespError {}

/** A temporary refusal, for example because the user has exceeded its rate limit. */
export class NodeBusyError extends RespError {}

export function notForLocks(problem: string): UnsupportedError {
  return new UnsupportedError(
    `UNSUPPORTED ${problem}. This is Lockkeeper, a lock service that speaks only the part of Redis that locks need; ` +
      'keep other data in Redis. See docs/use/redis.md',
  )
}

/**
 * Refuses a write of non-lock data. The node logs it, because it shows that a cache or a queue uses the wrong
 * server.
 */
export class DataWriteError extends UnsupportedError {
  /** @param write describes the write for the log, without any text of the client */
  constructor(
    refusal: RespError,
    readonly write: string,
  ) {
    super(refusal.text, refusal.limit)
  }
}

export function unconditionalSet(
  problem = 'a key is set only with NX, XX or IFEQ, or by a script or transaction that has read it',
): DataWriteError {
  return new DataWriteError(notForLocks(problem), 'a key is set without a condition')
}

export function overLimit(problem: string): UnsupportedError {
  return new UnsupportedError(notForLocks(problem).text, problem)
}

export function unknownCommand(name: string): UnsupportedError {
  const refusal = notForLocks(`unknown command ${quoted(name)}`)
  const command = name.toUpperCase()
  return DATA_WRITES.has(command) ? new DataWriteError(refusal, command) : refusal
}

export function unknownSubcommand(name: string): UnsupportedError {
  return notForLocks(`unknown subcommand ${quoted(name)}`)
}

/**
 * Libraries probe for these commands, and do without them after `ERR unknown command`. None of them takes a
 * lock.
 */
export const PROBES: ReadonlySet<string> = new Set(['COMMAND', 'EVAL_RO', 'EVALSHA_RO', 'WAIT', 'WAITAOF'])

export function asProbe({ text }: UnsupportedError): ProbeError {
  return new ProbeError(text.replace(/^UNSUPPORTED/, 'ERR'))
}

export function wrongArguments(name: string): RespError {
  return new RespError(`ERR wrong number of arguments for '${name.toLowerCase()}' command`)
}

const NODE_DOWN: ReadonlySet<CodeName> = new Set(['NO_LEADER', 'NOT_LEADER', 'STOPPING'] as const)

/**
 * A write whose outcome is unknown gets `UNKNOWN` instead of `TRYAGAIN`. A client that retried it could find
 * its own key, and conclude that somebody else holds the lock.
 */
export function errorOfRefusal(refusal: RefusalError, wasWrite: boolean): RespError {
  const { code } = refusal
  const message = bytesOfText(refusal.message)
  if (code === 'UNAUTHENTICATED')
    return new RespError(`NOAUTH Authentication required. The password is a Lockkeeper token: ${message}`)
  if (code === 'PERMISSION_DENIED') return new RespError(`NOPERM ${message}`)
  const Kind = NODE_DOWN.has(code) ? NodeDownError : code === 'BUSY' ? NodeBusyError : RespError
  if (wasWrite && !wasNotDone(refusal))
    return new Kind(`UNKNOWN the command may or may not have been done (${code}); read the key to find out`)
  const mayPass = NODE_DOWN.has(code) || code === 'BUSY'
  const limit = code === 'BUSY' || code === 'LIMIT' ? refusal.message : undefined
  return new Kind(`${mayPass ? 'TRYAGAIN' : 'ERR'} the command was not done: ${message}`, limit)
}
