import { hostname, userInfo } from 'node:os'
import { isatty } from 'node:tty'
import { connect, type Keeper } from '../../client/index.js'
import { systemClock } from '../../platform/clock.js'
import type { WrappedJob } from '../jobs/wrapper/job.js'
import { lostMarginMs } from '../jobs/wrapper/margin.js'
import { Supervisors } from '../jobs/wrapper/supervisors.js'
import { flushMessages, printInBackground } from '../printing/background.js'
import { SignalForwarder } from '../process/signals.js'

export interface SessionRequest extends WrappedJob {
  readonly addresses: readonly string[]
  /** Limit of the whole wait, for a node and in the queue. Without it, only the search for a node is limited. */
  readonly waitMs?: number | undefined
  /** What is waited for, in messages. */
  readonly target: string
  readonly quiet?: boolean
  /** The keeper connects at its first use, so a service can begin during an outage. */
  readonly lazy?: boolean
}

/** A session with the cluster while a command of ours runs. */
export interface CliSession {
  readonly keeper: Keeper
  readonly ttlMs: number
  readonly supervisors: Supervisors
  readonly signals: SignalForwarder
  /** Options for each wait: for the rest of the time, and until a signal. */
  readonly waiting: { readonly waitMs?: number; readonly signal: AbortSignal }
  /** A name that is taken needs no message. */
  readonly skipsQuietly: boolean
  /** A long wait needs no message either. */
  readonly waitsQuietly: boolean
}

/** This limits the connecting if there is no wait limit, or one of 0, which only concerns the queue. */
const CONNECT_MS = 5_000
/** Connecting gets at least this long, which is more than an election takes. */
const CONNECT_MS_MIN = 2_000
/** Connecting usually takes less than this. Only the time beyond it counts against the wait in the queue. */
const CONNECT_MS_USUAL = 1_000

/** Resolves with what `use` does. Rejects with a `CliError` after a signal, or as the client does. */
export async function withSession<T>(
  request: SessionRequest,
  use: (session: CliSession) => Promise<T>,
): Promise<T> {
  const { command, ttl: ttlMs, waitMs, target } = request
  const supervisors = new Supervisors(request)
  const signals = new SignalForwarder(target)
  const { interrupted: signal } = signals
  let keeper: Keeper | undefined
  try {
    if (command.length > 0) supervisors.prepare()
    const beganMs = systemClock.nowMs()
    keeper = await openKeeper(request, signal)
    const tookMs = Math.round(systemClock.nowMs() - beganMs)
    const leftMs = waitMs === undefined || tookMs < CONNECT_MS_USUAL ? waitMs : Math.max(0, waitMs - tookMs)
    const waiting = leftMs === undefined ? { signal } : { signal, waitMs: leftMs }
    return await use({ keeper, ttlMs, supervisors, signals, waiting, ...quietnessOf(request) })
  } catch (error) {
    signal.throwIfAborted()
    throw error
  } finally {
    // The command has ended, or has never started, so nothing uses what is still held.
    await Promise.resolve(keeper?.close({ waitFor: 'work' })).finally(() =>
      supervisors[Symbol.asyncDispose](),
    )
    signals.close()
    await flushMessages()
  }
}

export function quietnessOf({
  quiet = false,
  waitMs,
}: SessionRequest): Pick<CliSession, 'skipsQuietly' | 'waitsQuietly'> {
  // The user expects a wait within the limit, and cron sends a mail for any output.
  const waitsQuietly = quiet || (waitMs !== undefined && !isatty(process.stderr.fd))
  return { skipsQuietly: quiet && waitMs === 0, waitsQuietly }
}

/** Rejects as `connect` does. */
export async function openKeeper(request: SessionRequest, signal: AbortSignal): Promise<Keeper> {
  const { addresses, ttl: ttlMs, waitMs, lazy = false } = request
  const connectTimeoutMs = Math.max(CONNECT_MS_MIN, waitMs || CONNECT_MS)
  const label = sessionLabel()
  // A wrapper that is blocked cannot stop its job, so no thread may keep its locks.
  const times = { ttlMs, maxStallMs: ttlMs, lostMarginMs: lostMarginMs(ttlMs), connectTimeoutMs }
  const options = { ...times, label, signal, lazy }
  const keeper = await connect(addresses, options)
  const { waitsQuietly } = quietnessOf(request)
  keeper.onReport(({ topic, message }) => {
    if (topic === 'longWait' && !waitsQuietly) printInBackground(message)
  })
  return keeper
}

export function sessionLabel(): string {
  return `${userName()}@${hostname()} pid ${process.pid}`
}

/** In a container, the user may have a number without a name. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return `uid ${process.getuid?.()}`
  }
}
