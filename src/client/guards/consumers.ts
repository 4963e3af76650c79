import { callSafely } from '../call-safely.js'
import { type ErrorCode, LockkeeperError, LockLostError } from '../errors.js'
import type { Held } from '../handles/held.js'
import { releaseQuietly } from '../handles/held-claim.js'
import { runInLockContext } from '../handles/lock-context.js'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import { assertFunction, toKeptMs, toTimerMs } from '../options.js'
import { mayHaveTakenEffect, outcomeOf, thrownByWork, withOutcome } from '../outcome.js'
import type { Lock } from '../primitives/locks/lock.js'
import type { Jsonified } from '../primitives/once/jsonified.js'
import { NotDoneError } from '../primitives/once/not-done.js'
import { ONCE_OPTIONS, type OnceOptions } from '../primitives/once/once.js'
import { NoResultError } from '../primitives/once/stored-result.js'
import { hasGivenUp, isClosed, isOutage } from '../primitives/repeat.js'
import { durationText } from '../time/durations.js'
import { digestOf } from './fingerprints.js'

const DELAY_MS = 1_000
/**
 * Error codes that are not the job's fault, and so only delay it. After `CLOSED`, another worker takes over.
 */
const TEMPORARY: readonly ErrorCode[] = ['TIMEOUT', 'UNREACHABLE', 'SESSION_EXPIRED', 'CLOSED']
const OTHER_JOB =
  'this attempt has not run, because its key belongs to another job, or to an earlier attempt that has called updateData. ' +
  'Check that before you repeat the work under a new key, and give consumeOnce a fingerprint function if the data of a job may change'
const POSTPONEMENTS = ['DelayedError', 'WaitingError', 'WaitingChildrenError']
const RATE_LIMIT_MESSAGE = 'bullmq:rateLimitExceeded'

export interface ConsumeOptions<Message> extends Omit<OnceOptions, 'fingerprint'> {
  /**
   * Returns a key that is the same for all deliveries of a message, and unique in the cluster: `invoices/31`.
   */
  readonly key: (message: Message) => string
  /**
   * Identifies the content of a message, in at most 256 bytes. A different message with the same key is then
   * refused with `CONFLICT`. For a BullMQ job, the default is a digest of its name and data, so set this if
   * the job calls `updateData`.
   */
  readonly fingerprint?: (message: Message) => string
  /**
   * Called if a message was handled, but its claim was lost or its result could not be stored.
   * `console.error` by default.
   */
  readonly onError?: (error: unknown) => void
}

/**
 * Wraps the handler of a queue that delivers at least once, such as a BullMQ processor. A duplicate waits for
 * the first delivery and gets its result.
 *
 * Resolves whenever the message has been handled, with `undefined` if the result cannot be stored. Otherwise
 * it rejects as `keeper.once()` does. After the outcome `notDone`, have the message redelivered. After a
 * `NoResultError`, no delivery runs until the key is settled, so move the message to a dead-letter queue.
 *
 * A BullMQ job fails without retries if its key has an unknown outcome or belongs to another job. It is
 * delayed if an outage keeps it from starting, or if a shutdown stops it and it is safe to repeat.
 */
export function consumeOnce<Message, T>(
  keeper: Pick<Keeper, 'once'>,
  options: ConsumeOptions<Message>,
  handler: (message: Message, claim: Held) => T | Promise<T>,
): (message: Message, workerToken?: unknown) => Promise<Jsonified<T>> {
  assertKnown(options, { ...ONCE_OPTIONS, key: true, fingerprint: true, onError: true })
  assertFunction('key', options.key, "(message) => 'invoices/' + message.invoice")
  if (options.fingerprint !== undefined)
    assertFunction('fingerprint', options.fingerprint, '(message) => message.digest')
  const { key, fingerprint = fingerprintOfJob, onError = console.error, ...given } = options
  const rest = { ...given, ttl: durationText(toKeptMs('ttl', options.ttl)) }
  const isStrict = options.strict !== false
  return async (message, workerToken) => {
    const delay =
      isJob(message) && typeof workerToken === 'string'
        ? (reason: unknown) => delayJob(message, workerToken, DELAY_MS, reason)
        : undefined
    let hasStarted = false
    const work = async (claim: Held): Promise<T> => {
      hasStarted = true
      if (!isJob(message)) return await handler(message, claim)
      const handle = (): T | Promise<T> => handler(message, claim)
      try {
        return await (delay ? delayIfGivenUp(handle, claim, delay, isStrict) : handle())
      } catch (error) {
        throw isPostponement(error) ? new Postponed('the job was postponed', { cause: error }) : error
      }
    }
    try {
      return await keeper.once(key(message), work, { ...rest, fingerprint: fingerprint(message) })
    } catch (error) {
      if (error instanceof Postponed) throw error.cause
      if (delay !== undefined && !hasStarted && isTemporary(error)) return await delay(error)
      if (outcomeOf(error) !== 'done') throw isJob(message) ? forBullmq(error, hasStarted, isStrict) : error
      callSafely(() => onError(error))
      // If only the claim was lost, the error carries a valid result.
      return (error instanceof LockLostError ? error.result : undefined) as Jsonified<T>
    }
  }
}

/** Wraps a BullMQ error that postpones a job, so that `once` counts the job as not done. */
class Postponed extends NotDoneError {}

/** Mirrors the check in BullMQ's `Worker`, which recognizes a rate limit only by the error message. */
function isPostponement(error: unknown): boolean {
  const { name, message } = Object(error)
  const isOfBullmq = POSTPONEMENTS.includes(name) || message === RATE_LIMIT_MESSAGE
  return isOfBullmq && !mayHaveTakenEffect(error)
}

/**
 * Makes the error unrecoverable if a retry is useless: the key has an unknown outcome, or belongs to another
 * job.
 */
function forBullmq(error: unknown, hasStarted: boolean, isStrict: boolean): unknown {
  if (hasStarted) {
    const isUnknown = isStrict ? outcomeOf(error) !== 'notDone' : mayHaveTakenEffect(error)
    return isUnknown ? unrecoverable(error) : error
  }
  if (error instanceof NoResultError) return unrecoverable(error)
  if (!(error instanceof LockkeeperError) || error.code !== 'CONFLICT') return error
  const refusal = new Error(`${OTHER_JOB}: ${error}`, { cause: error })
  return withOutcome(Object.assign(refusal, { name: 'UnrecoverableError' }), 'notDone')
}

function fingerprintOfJob(message: unknown): string {
  const { name, data } = Object(message)
  return isJob(message) ? digestOf(name, data) : ''
}

/** The part of a BullMQ `Job` that Lockkeeper uses. */
export interface BullmqJob {
  moveToDelayed(timestamp: number, token?: string): Promise<void>
}

export interface BullmqOptions<Job> {
  /** Returns the name or names that the job must lock. */
  readonly name: (job: Job) => string | readonly string[]
  /** A delayed job is retried after 50 to 100 % of this time, in ms; 1,000 by default. */
  readonly delayMs?: number
}

/**
 * Returns a processor for a BullMQ `Worker` that runs each job under a lock. Write through a guard. A job is
 * delayed if its lock is taken, if the cluster is unavailable, or if it gives up at a shutdown. It then does
 * not occupy the worker or use up an attempt, and later jobs may pass it.
 *
 * A handler that returns completes the job, even if its lock was lost or its result is not JSON, because
 * BullMQ would repeat a failed job. If the handler's error says that a step may have taken effect, the job
 * fails for good.
 */
export function bullmqProcessor<Job extends BullmqJob, T>(
  keeper: Pick<Keeper, 'lock'>,
  options: BullmqOptions<Job>,
  handler: (job: Job, lock: Lock, signal?: AbortSignal) => T | Promise<T>,
): (job: Job, workerToken?: string, signal?: AbortSignal) => Promise<T> {
  assertKnown(options, { name: true, delayMs: true })
  assertFunction('name', options.name, "(job) => 'accounts/' + job.data.account")
  const delayMs = toTimerMs('delayMs', options.delayMs ?? DELAY_MS)
  return async (job, workerToken, signal) => {
    const delay = (reason: unknown): Promise<never> => delayJob(job, workerToken, delayMs, reason)
    const lock = await keeper
      .lock(options.name(job), { ifAvailable: true })
      .catch((error: unknown) => (isTemporary(error) ? delay(error) : Promise.reject(error)))
    if (lock === null) return await delay('its lock is taken')
    const work = (): Promise<T> => delayIfGivenUp(() => handler(job, lock, signal), lock, delay)
    try {
      return storable(await runInLockContext(lock, work))
    } catch (error) {
      throw mayHaveTakenEffect(error) ? unrecoverable(error) : thrownByWork(error)
    } finally {
      await releaseQuietly(lock)
    }
  }
}

/**
 * Delays a job that a shutdown has aborted, so that another worker restarts it. Call this inside the work, so
 * that the closing keeper waits for the delay to be stored.
 */
async function delayIfGivenUp<T>(
  handle: () => T | Promise<T>,
  held: Held,
  delay: (reason: unknown) => Promise<never>,
  needsDeclaration = false,
): Promise<T> {
  try {
    return await handle()
  } catch (error) {
    const mayRepeat = !needsDeclaration || (error instanceof NotDoneError && error.innerOutcome === undefined)
    if (isClosed(held.signal) && hasGivenUp(error, held.signal) && mayRepeat) return await delay(error)
    throw error
  }
}

function isJob(message: unknown): message is BullmqJob {
  return typeof Object(message).moveToDelayed === 'function'
}

function isTemporary(error: unknown): boolean {
  return isOutage(error) || (error instanceof LockkeeperError && TEMPORARY.includes(error.code))
}

/**
 * Delays the job, and rejects with a DelayedError, which BullMQ recognizes by name and does not count as a
 * failure.
 */
async function delayJob(
  job: BullmqJob,
  workerToken: string | undefined,
  delayMs: number,
  reason: unknown,
): Promise<never> {
  try {
    await job.moveToDelayed(Date.now() + Math.ceil((delayMs * (1 + Math.random())) / 2), workerToken)
  } catch (error) {
    throw withOutcome(error, 'notDone')
  }
  const error = new Error(`the job was delayed: ${reason}`, { cause: reason })
  throw withOutcome(Object.assign(error, { name: 'DelayedError' }), 'notDone')
}

/** Returns undefined for a result that is not JSON, because BullMQ could not complete the job with it. */
function storable<T>(result: T): T {
  try {
    JSON.stringify(result)
    return result
  } catch {
    return undefined as T
  }
}

/** BullMQ recognizes its UnrecoverableError by name, and makes no further attempt. */
function unrecoverable(cause: unknown): Error {
  const error = new Error(`the job may have taken effect, so it is not repeated: ${cause}`, { cause })
  return withOutcome(Object.assign(error, { name: 'UnrecoverableError' }), 'unknown')
}
