import type { Clock } from '../../platform/clock.js'
import type { ClientCredentials } from '../../platform/tls/credential-files.js'
import type { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { UnreachableError } from '../errors.js'
import type { Problem } from '../ports.js'

export type CallName = keyof typeof LockkeeperService

export const RESPONSE_BYTES_MAX = 32 * 1024 * 1024
/** A connection that is silent for this long is pinged. That also keeps proxies from closing it as idle. */
export const PING_AFTER_MS = 5_000
export const PONG_WITHIN_MS = 2_000

/** Calls share a connection only if all three fields are the same. */
export interface Destination {
  readonly address: string
  /** Undefined without TLS. */
  readonly credentials: ReturnType<ClientCredentials['current']> | undefined
  readonly isGrpcForced: boolean
}

/** What connections need from their environment. A simulation has its own. */
export interface ConnectionEnvironment extends Pick<Clock, 'nowMs' | 'after'> {
  /** As `after`, but the timer does not keep the process running. */
  readonly afterInBackground: Clock['after']
  readonly methods: typeof LockkeeperService
  openTransport(
    destination: Destination,
    signal: AbortSignal,
    onBroken: (problem: UnreachableError) => void,
  ): Promise<CallTransport>
}

/** Carries encoded messages to one node, in one protocol. */
export interface CallTransport {
  /**
   * True if all calls reach the same node and fail together. An HTTP/2 proxy may send each call to a
   * different node.
   */
  readonly isDirect: boolean
  open(header: CallHeader, receiver: CallReceiver): TransportCall
  /** An idle transport has no calls, and does not keep the process running. */
  setIdle(isIdle: boolean): void
  /** Call this only after all calls have ended. */
  close(): void
}

export interface CallHeader {
  readonly method: CallName
  /** The first request. Only `attach` may begin without one. */
  readonly request: Uint8Array | undefined
  /** The value of the `authorization` header; empty without a token. */
  readonly authorization: string
  /** The timeout in whole milliseconds, or 0 for none. */
  readonly timeoutMs: number
}

/**
 * Receives the responses of a call. It is never called synchronously by the transport's or the call's
 * methods, nor after `cancel`.
 */
export interface CallReceiver {
  onResponse(response: Buffer): void
  /** Called once. `problem` is undefined on success. */
  onEnd(problem: Problem | undefined): void
}

/** An open call. It must not be used after it has ended. */
export interface TransportCall {
  /** Sends another request on an `attach` stream. */
  send(request: Uint8Array): void
  /** Asks for the next response of `watch` or `backup`. */
  resume(): void
  cancel(): void
}
