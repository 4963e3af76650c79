import type { Timer } from '../../platform/clock.js'
import { NoReplyError, UnreachableError } from '../errors.js'
import type { KnownCluster, Problem } from '../ports.js'
import { explained, textOf } from './problems.js'
import type { CallTransport, ConnectionEnvironment, Destination } from './transport.js'

/** The most streams and calls on one connection, well below a node's limit. */
const USERS_MAX = 1_000
/**
 * The timeout of the handshake. Without it, overlapping calls could keep a stuck handshake alive for ever.
 */
const CONNECT_MS_MAX = 15_000
/**
 * How long a connection stays open for reuse after its last session. It does not keep the process running
 * meanwhile.
 */
const LINGER_MS = 1_000

export interface ConnectionUser {
  /** Called once when the connection is ready, synchronously from `add` if it already is. */
  start(transport: CallTransport): void
  fail(problem: Problem): void
}

/** A connection to one address, shared by many calls. It closes when they have all ended. */
export class SharedConnection {
  readonly environment: ConnectionEnvironment
  readonly destination: Destination
  /** The cluster that has sent a welcome over this connection. */
  welcomedBy: KnownCluster | undefined
  readonly #onRetired: () => void
  readonly #users = new Set<ConnectionUser>()
  #connecting: AbortController | undefined = new AbortController()
  #transport: CallTransport | undefined
  /** The timeout of the handshake, and later the linger timer. */
  #timer: Timer
  #unusedSinceMs: number | undefined
  #isRetired = false

  constructor(environment: ConnectionEnvironment, destination: Destination, onRetired: () => void) {
    this.environment = environment
    this.destination = destination
    this.#onRetired = onRetired
    const tooLong = (): void => this.#fail(new NoReplyError(`no reply within ${CONNECT_MS_MAX} ms`))
    this.#timer = environment.after(CONNECT_MS_MAX, tooLong)
    environment
      .openTransport(destination, this.#connecting!.signal, (problem) => this.#fail(problem))
      .then(
        (transport) => this.#connected(transport),
        (error: Error) => this.#fail(new UnreachableError(explained(textOf(error), destination.credentials))),
      )
  }

  /**
   * True if the connection can take another user. For an unused connection this reads the clock, because its
   * linger timer stops while the machine is suspended.
   */
  get hasRoom(): boolean {
    if (this.#unusedSinceMs !== undefined) return this.environment.nowMs() - this.#unusedSinceMs < LINGER_MS
    return this.#users.size < USERS_MAX
  }

  add(user: ConnectionUser): void {
    if (this.#unusedSinceMs !== undefined) {
      this.#unusedSinceMs = undefined
      this.#timer.cancel()
      this.#transport!.setIdle(false)
    }
    this.#users.add(user)
    if (this.#transport !== undefined) user.start(this.#transport)
  }

  /** Removes a user. After the last one, the connection closes, or lingers if `mayLinger` is true. */
  remove(user: ConnectionUser, mayLinger: boolean): void {
    if (!this.#users.delete(user) || this.#users.size > 0) return
    if (!mayLinger || this.#isRetired) return this.#close()
    this.#unusedSinceMs = this.environment.nowMs()
    this.#transport!.setIdle(true)
    this.#timer = this.environment.afterInBackground(LINGER_MS, () => this.#close())
  }

  /** Takes the connection out of the pool. Its current users keep it. */
  retire(): void {
    if (!this.#isRetired) this.#onRetired()
    this.#isRetired = true
  }

  #connected(transport: CallTransport): void {
    if (this.#connecting === undefined) return transport.close()
    this.#connecting = undefined
    this.#timer.cancel()
    this.#transport = transport
    for (const user of [...this.#users]) user.start(transport)
  }

  #fail(problem: Problem): void {
    const users = [...this.#users]
    this.#users.clear()
    this.#close()
    for (const user of users) user.fail(problem)
  }

  #close(): void {
    this.retire()
    this.#timer.cancel()
    this.#connecting?.abort()
    this.#connecting = undefined
    this.#transport?.close()
  }
}
