import { srvNameOf } from '../platform/dns/names.js'
import { addressProblem, plainAddresses } from '../platform/input/addresses.js'
import { parseDuration } from '../platform/input/durations.js'
import { RefusedError } from './errors.js'
import type { KeeperLogger } from './events.js'
import { assertKnown } from './known-options.js'
import type { Duration } from './time/durations.js'

/** A token, or a function that supplies one for each call. */
export type BearerToken = string | (() => string | Promise<string>)

export interface ConnectOptions {
  /**
   * How long the session and its locks survive without a renewal, in ms. 10,000 by default; the cluster has
   * limits.
   */
  readonly ttlMs?: number
  /**
   * A directory with the cluster's authorities (`ca.crt`) and this client's certificate and key (`tls.crt`,
   * `tls.key`). The files can be replaced at any time. With a token, `ca.crt` is enough. The default is
   * LOCKKEEPER_TLS, and '' turns TLS off.
   */
  readonly tls?: string
  /**
   * A JSON web token or a static token, which takes precedence over the certificate. To rotate tokens, give a
   * function. It is called for each connection and each read, and every few seconds while a claim is held or
   * awaited, unless its token outlasts `maxStallMs`. The default comes from LOCKKEEPER_AUTH_TOKEN_FILE or
   * LOCKKEEPER_AUTH_TOKEN, and '' means no token.
   */
  readonly token?: BearerToken
  /**
   * `auto` uses the native protocol, and falls back to gRPC behind an HTTP/2 proxy. `grpc` always uses gRPC.
   * The default is LOCKKEEPER_PROTOCOL, or `auto`.
   */
  readonly protocol?: 'auto' | 'grpc'
  /** Identifies this client to operators. The default has the program's name, the host and the process id. */
  readonly label?: string
  /** How long to look for a node that can be used, in ms; 5,000 by default. Also limits each read. */
  readonly connectTimeoutMs?: number
  /**
   * The time that work gets to stop, in ms: a handle becomes `lost` this long before the cluster could grant
   * its lock to somebody else. The default is 5 % of the TTL, and at least 50 ms. The minimum is 1 ms + 0.1 %
   * of the TTL, and the maximum a third of the TTL.
   */
  readonly lostMarginMs?: number
  /**
   * How long the event loop may be blocked without losing the session, in ms; five minutes by default, and at
   * least the TTL. Another thread renews the session meanwhile, but not beyond a maximum hold. A value equal
   * to the TTL disables that thread.
   */
  readonly maxStallMs?: number
  /**
   * Called for each acquire except an upgrade, to get its span as a [W3C
   * `traceparent`](https://www.w3.org/TR/trace-context/). Clients that wait for the claim see it in
   * `AcquireEvent.blockedBy`. With OpenTelemetry, give the `traceParent` of `lockkeeper/opentelemetry`.
   */
  readonly traceParent?: () => string | undefined
  /**
   * Receives a line for each `KeeperEvent` and `TroubleReport`. Without a logger, only a few reports, such as
   * a program waiting for itself, become process warnings.
   */
  readonly logger?: KeeperLogger
  /**
   * If true, `connect()` resolves at once, so a program can start while the cluster is down. The first call
   * that needs a session opens one, or fails with a `ConnectError`.
   */
  readonly lazy?: boolean
  /** Cancels `connect()`. Has no effect once connected. */
  readonly signal?: AbortSignal
}

export const CONNECT_OPTIONS = {
  ttlMs: true,
  tls: true,
  token: true,
  protocol: true,
  label: true,
  connectTimeoutMs: true,
  lostMarginMs: true,
  maxStallMs: true,
  traceParent: true,
  logger: true,
  lazy: true,
  signal: true,
} as const

export interface ConnectSettings {
  readonly ttlMs: number
  readonly label: string
  readonly connectTimeoutMs: number
  readonly lostMarginMs: number | undefined
  readonly maxStallMs: number | undefined
  readonly traceParent: (() => string | undefined) | undefined
  readonly logger: KeeperLogger | undefined
  readonly lazy: boolean
}

/** @throws RefusedError `INVALID` for an unknown option, or a number that makes no sense */
export function toSettings(options: ConnectOptions): ConnectSettings {
  assertKnown(options, CONNECT_OPTIONS)
  const {
    ttlMs = 10_000,
    label = '',
    connectTimeoutMs = 5_000,
    lostMarginMs,
    maxStallMs,
    traceParent,
    logger,
    lazy = false,
  } = options
  if (typeof lazy !== 'boolean') throw new RefusedError('INVALID', 'lazy must be true or false')
  if (logger !== undefined && (typeof logger?.info !== 'function' || typeof logger.warn !== 'function'))
    throw new RefusedError('INVALID', 'the logger must have the methods info() and warn(), as console does')
  if (maxStallMs !== undefined && toWholeMs('maxStallMs', maxStallMs) < toWholeMs('ttlMs', ttlMs))
    throw new RefusedError('INVALID', `maxStallMs is ${maxStallMs}; give at least the TTL, which is ${ttlMs}`)
  return {
    ttlMs: toWholeMs('ttlMs', ttlMs),
    label,
    connectTimeoutMs: toWholeMs('connectTimeoutMs', connectTimeoutMs),
    lostMarginMs: lostMarginMs === undefined ? undefined : toWholeMs('lostMarginMs', lostMarginMs),
    maxStallMs: maxStallMs === undefined ? undefined : toWholeMs('maxStallMs', maxStallMs),
    traceParent,
    logger,
    lazy,
  }
}

/**
 * This is more lenient than `parseAddress`, so that any host that resolves is allowed, such as an IPv6
 * address with a zone.
 */
const HOST_PORT = /^[^\s/]+:\d{1,5}$/

/**
 * Parses a list or a comma-separated string of `host:port` or `srv:` addresses.
 * @throws RefusedError `INVALID` if there is none, or one is malformed
 */
export function toAddresses(addresses: string | readonly string[]): string[] {
  const parts = typeof addresses === 'string' ? [addresses] : addresses
  if (!Array.isArray(parts) || parts.some((part) => typeof part !== 'string'))
    throw new RefusedError('INVALID', `the addresses are ${addresses}; give text such as '10.0.0.4:7101'`)
  const plain = parts.flatMap(plainAddresses)
  const wrong = plain.find((address) => !HOST_PORT.test(address) && srvNameOf(address) === undefined)
  if (wrong !== undefined)
    throw new RefusedError(
      'INVALID',
      `'${wrong}' is not a host:port address: it ${addressProblem(wrong)}; write, for example, 10.0.0.4:7101`,
    )
  if (plain.length === 0)
    throw new RefusedError('INVALID', 'no address given; name at least one node as host:port')
  return plain
}

/**
 * The longest time that the cluster keeps anything, in seconds. A greater number can only mean milliseconds.
 */
const SECONDS_MAX = 31 * 24 * 60 * 60

/**
 * Converts a duration to whole milliseconds, rounding up.
 * @throws RefusedError `INVALID` as `durationMs` does, and for a number that could be seconds, unless the
 * option's name contains `Ms`
 */
export function toWholeMs(option: string, duration: Duration): number {
  const whole = durationMs(option, duration)
  if (typeof duration === 'string' || option.includes('Ms') || whole === 0 || whole > SECONDS_MAX)
    return whole
  throw new RefusedError(
    'INVALID',
    `${option} is ${duration}, which has no unit; write '${duration}s' for seconds, or '${duration}ms' for milliseconds`,
  )
}

/**
 * Converts a duration to whole milliseconds, rounding up.
 * @throws RefusedError `INVALID` if it is malformed, negative or infinite
 */
export function durationMs(option: string, duration: Duration): number {
  const whole = typeof duration === 'string' ? parseDuration(duration) : Math.ceil(duration)
  if (whole !== undefined && Number.isSafeInteger(whole) && whole >= 0) return whole
  const shown = typeof duration === 'string' && /^\d+$/.test(duration) ? `the string '${duration}'` : duration
  const numbers = option.includes('Ms') ? 'give a number of milliseconds, 0 or more, or say' : 'say'
  throw new RefusedError('INVALID', `${option} is ${shown}; ${numbers} '500ms', '5s', '1m30s', '24h'`)
}

/** The longest time for a cooldown, a suspension or a stored result. */
export const KEPT_MS_MAX = 31 * 24 * 60 * 60 * 1000

/** @throws RefusedError `INVALID` unless the duration is from 1 ms to 31 days */
export function toKeptMs(option: string, duration: Duration): number {
  const whole = toWholeMs(option, duration)
  if (whole > 0 && whole <= KEPT_MS_MAX) return whole
  throw new RefusedError('INVALID', `${option} is ${duration}; give from 1 ms to 31 days`)
}

/** The longest timeout that timers and databases accept: about 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1

export function toTimerMs(option: string, duration: Duration): number {
  const whole = toWholeMs(option, duration)
  if (whole > 0 && whole <= TIMER_MS_MAX) return whole
  throw new RefusedError('INVALID', `${option} is ${duration}; give from 1 to ${TIMER_MS_MAX} milliseconds`)
}

export function assertFunction(option: string, value: unknown, example: string): void {
  if (typeof value !== 'function')
    throw new RefusedError('INVALID', `${option} is not a function; give one such as ${example}`)
}
