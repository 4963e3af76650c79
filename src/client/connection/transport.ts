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

/** Where a connection leads, and how it is made. Calls share a connection only if all three are the same. */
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
  /** The codecs of the calls. */
  readonly methods: typeof LockkeeperService
  /** The contract is that of the function in `handshake.ts`. */
  openTransport(
    destination: Destination,
    signal: AbortSignal,
    onBroken: (problem: UnreachableError) => void,
  ): Promise<CallTransport>
}

/** Carries encoded messages to one node, in one protocol. */
export interface CallTransport {
  /** Whether all its calls reach the same node, and fail together. A proxy for HTTP/2 may send each one elsewhere. */
  readonly isDirect: boolean
  open(header: CallHeader, receiver: CallReceiver): TransportCall
  /** Whether it lets the process end. Only a transport without calls is idle. */
  setIdle(isIdle: boolean): void
  /** Only after all calls have ended. */
  close(): void
}

export interface CallHeader {
  readonly method: CallName
  /** Only `attach` may begin without one. */
  readonly request: Uint8Array | undefined
  /** As in the header of that name; empty without a token. */
  readonly authorization: string
  /** Whole milliseconds; 0 if the client waits as long as it takes. */
  readonly timeoutMs: number
}

/** Never called from within a method of the transport or of its call, or after `cancel`. */
export interface CallReceiver {
  onResponse(response: Buffer): void
  /** Called once. Without a problem, the call has succeeded. */
  onEnd(problem: Problem | undefined): void
}

/** Not to be used after its end. */
export interface TransportCall {
  /** Sends a further request of `attach`. */
  send(request: Uint8Array): void
  /** Asks for the next response of `watch` or `backup`. */
  resume(): void
  cancel(): void
}
