import { srvNameOf } from '../platform/dns/names.js'
import { addressProblem, plainAddresses } from '../platform/input/addresses.js'
import { parseDuration } from '../platform/input/durations.js'
import { RefusedError } from './errors.js'
import type { KeeperLogger } from './events.js'
import { assertKnown } from './known-options.js'
import type { Duration } from './time/durations.js'

/** A token, or a function that is asked for one for each call. */
export type BearerToken = string | (() => string | Promise<string>)

export interface ConnectOptions {
  /** How long the session and its locks survive without a renewal, in ms. 10,000 by default; the cluster has limits. */
  readonly ttlMs?: number
  /**
   * A directory with `ca.crt`, `tls.crt` and `tls.key`: the authorities of the cluster, and the certificate and key of
   * this client. They can be replaced at any time. With a token, `ca.crt` is enough. By default the directory in the
   * environment variable LOCKKEEPER_TLS; '': without TLS.
   */
  readonly tls?: string
  /**
   * A JSON web token or a static token, which takes precedence over the certificate; or a function that is asked for
   * one for each connection and each read, so that it can be replaced before it expires. While something is held or
   * awaited, it is also asked every few seconds, unless its token outlasts `maxStallMs`. By default the environment
   * names a file (LOCKKEEPER_AUTH_TOKEN_FILE) or a token (LOCKKEEPER_AUTH_TOKEN); '': without a token.
   */
  readonly token?: BearerToken
  /**
   * `auto`: the native protocol, or gRPC where an HTTP/2 proxy answers. `grpc`: always gRPC. By default the
   * environment variable LOCKKEEPER_PROTOCOL, or `auto`.
   */
  readonly protocol?: 'auto' | 'grpc'
  /** Shown to operators: which client this is. By default the name of the program, the host and the process id. */
  readonly label?: string
  /** How long to look for a node that can be used, in ms; 5,000 by default. Also limits each read. */
  readonly connectTimeoutMs?: number
  /**
   * How long before the cluster could grant a lock to somebody else its handle becomes `lost`, in ms: time to stop the work. By default 5 % of
   * the TTL and at least 50 ms. At most a third of the TTL, and at least 1 ms + 0.1 % of the TTL. See `Lease`.
   */
  readonly lostMarginMs?: number
  /**
   * How long the event loop may be blocked without the session being lost, in ms. Another thread renews the session meanwhile, but not
   * beyond a maximum hold. Five minutes by default, and at least the TTL. With the TTL itself there is no such thread.
   */
  readonly maxStallMs?: number
  /**
   * Asked at each request for the span that it belongs to, as `traceparent` of
   * [W3C Trace Context](https://www.w3.org/TR/trace-context/). Others who wait for it are shown that: see
   * `AcquireEvent.blockedBy`. With OpenTelemetry, give the `traceParent` of `lockkeeper/opentelemetry`.
   */
  readonly traceParent?: () => string | undefined
  /** Gets a line for each `KeeperEvent` and `TroubleReport`. Without one, only mistakes of the program, such as a wait for oneself, are warnings of the process. */
  readonly logger?: KeeperLogger
  /**
   * `connect()` resolves at once, and the first call that needs a session opens one, or fails with a `ConnectError`. So a program can start while
   * the cluster is down.
   */
  readonly lazy?: boolean
  /** Stops connecting. Has no effect once connected. */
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
  /** Undefined if the program has left it to us. */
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

/** Wider than `parseAddress`: the host is whatever the resolver can find, such as an IPv6 address with a zone. */
const HOST_PORT = /^[^\s/]+:\d{1,5}$/

/** `host:port` or `srv:_service._tcp.domain` each, in a list or separated by commas. @throws RefusedError `INVALID` if there is none */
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

/** The longest time that the cluster keeps anything, in seconds. A greater number can only mean milliseconds. */
const SECONDS_MAX = 31 * 24 * 60 * 60

/** Rounds up. @throws RefusedError `INVALID` as `durationMs` does, and for a number that could be seconds unless the name of the option says `Ms` */
export function toWholeMs(option: string, duration: Duration): number {
  const whole = durationMs(option, duration)
  if (typeof duration === 'string' || option.includes('Ms') || whole === 0 || whole > SECONDS_MAX)
    return whole
  throw new RefusedError(
    'INVALID',
    `${option} is ${duration}, which has no unit; write '${duration}s' for seconds, or '${duration}ms' for milliseconds`,
  )
}

/** Rounds up. @throws RefusedError `INVALID` for a negative or an infinite duration */
export function durationMs(option: string, duration: Duration): number {
  const whole = typeof duration === 'string' ? parseDuration(duration) : Math.ceil(duration)
  if (whole !== undefined && Number.isSafeInteger(whole) && whole >= 0) return whole
  const shown = typeof duration === 'string' && /^\d+$/.test(duration) ? `the string '${duration}'` : duration
  const numbers = option.includes('Ms') ? 'give a number of milliseconds, 0 or more, or say' : 'say'
  throw new RefusedError('INVALID', `${option} is ${shown}; ${numbers} '500ms', '5s', '1m30s', '24h'`)
}

/** How long a name can be in cooldown, be suspended or have a stored result: 31 days. */
export const KEPT_MS_MAX = 31 * 24 * 60 * 60 * 1000

/** Rounds up the time of a cooldown, a suspension or a stored result. @throws RefusedError `INVALID` unless it is from 1 ms to 31 days */
export function toKeptMs(option: string, duration: Duration): number {
  const whole = toWholeMs(option, duration)
  if (whole > 0 && whole <= KEPT_MS_MAX) return whole
  throw new RefusedError('INVALID', `${option} is ${duration}; give from 1 ms to 31 days`)
}

/** Timers and databases take 32 bits: about 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** Rounds up a timeout. @throws RefusedError `INVALID` unless it is from 1 ms to 24 days */
export function toTimerMs(option: string, duration: Duration): number {
  const whole = toWholeMs(option, duration)
  if (whole > 0 && whole <= TIMER_MS_MAX) return whole
  throw new RefusedError('INVALID', `${option} is ${duration}; give from 1 to ${TIMER_MS_MAX} milliseconds`)
}

/** Checks a required callback. @throws RefusedError `INVALID` */
export function assertFunction(option: string, value: unknown, example: string): void {
  if (typeof value !== 'function')
    throw new RefusedError('INVALID', `${option} is not a function; give one such as ${example}`)
}
