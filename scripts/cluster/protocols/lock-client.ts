/** What a client can do in every protocol. It has one connection, and a call that fails rejects with a `CallFailure`. */
export interface LockClient {
  /** Takes a free name, and keeps it. */
  take(name: string, data?: string): Promise<GrantedLock>
  /** Waits for a name, until it is granted or the call is over. */
  wait(name: string, limits?: CallLimits): Promise<GrantedLock>
  /** Reads the names with this prefix, or as many of them as fit one response. */
  read(prefix: string, names: readonly string[]): Promise<unknown>
  /** Its calls in progress fail. */
  close(): void
}

/** A lock that was granted. Both reject with `NOT_HELD` or `SESSION_EXPIRED` if it has been lost. */
export interface GrantedLock {
  extend(): Promise<unknown>
  release(): Promise<unknown>
}

/** A client that waits in queues, and can watch. */
export interface WaitingClient extends LockClient {
  /** Rejects when the watch ends. */
  watch(name: string, onResponse: () => void, limits?: CallLimits): Promise<unknown>
}

export interface CallLimits {
  /** Gets the function that cancels the call. */
  readonly onBegun?: (cancel: () => void) => void
  readonly timeoutMs?: number
}

/** `code` is that of the refusal, or says what else has happened: `CANCELLED`, `DEADLINE` or `DISCONNECTED`. */
export class CallFailure {
  constructor(
    readonly code: string,
    readonly message = '',
  ) {}
}

export const CANCELLED = new CallFailure('CANCELLED')
export const DEADLINE = new CallFailure('DEADLINE')
export const DISCONNECTED = new CallFailure('DISCONNECTED')
export const NOT_HELD = new CallFailure('NOT_HELD')
