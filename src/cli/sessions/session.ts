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
  /** The limit for connecting and queueing together. Without it, only connecting is limited. */
  readonly waitMs?: number | undefined
  /** What the command waits for, as messages name it. */
  readonly target: string
  readonly quiet?: boolean
  /** If true, the keeper connects on first use, so a service can start during an outage. */
  readonly lazy?: boolean
}

export interface CliSession {
  readonly keeper: Keeper
  readonly ttlMs: number
  readonly supervisors: Supervisors
  readonly signals: SignalForwarder
  /** The options for each wait: the remaining time, and a signal that aborts on an interrupt. */
  readonly waiting: { readonly waitMs?: number; readonly signal: AbortSignal }
  /** True if no message is printed when the name is taken. */
  readonly skipsQuietly: boolean
  /** True if no message is printed about a long wait. */
  readonly waitsQuietly: boolean
}

/** The connect timeout if `--wait` is absent or 0. */
const CONNECT_MS = 5_000
/** The shortest connect timeout, which is longer than an election. */
const CONNECT_MS_MIN = 2_000
/** Connecting counts against `--wait` only if it takes at least this long. */
const CONNECT_MS_USUAL = 1_000

/**
 * Calls `use` with a keeper (a client), and then closes the keeper. Rejects with a `CliError` after a signal,
 * or with the client library's errors.
 */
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
    // Don't wait for held locks: the command has ended or never started, so nothing uses them.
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
  // Without a terminal, a limited wait is silent: the user expects it, and cron mails any output.
  const waitsQuietly = quiet || (waitMs !== undefined && !isatty(process.stderr.fd))
  return { skipsQuietly: quiet && waitMs === 0, waitsQuietly }
}

export async function openKeeper(request: SessionRequest, signal: AbortSignal): Promise<Keeper> {
  const { addresses, ttl: ttlMs, waitMs, lazy = false } = request
  const connectTimeoutMs = Math.max(CONNECT_MS_MIN, waitMs || CONNECT_MS)
  const label = sessionLabel()
  // Setting `maxStallMs` to the TTL disables the renewal thread. A blocked wrapper can't stop its job, so it
  // should lose its lock.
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

/** Falls back to the uid, because a user in a container may have no name. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return `uid ${process.getuid?.()}`
  }
}
