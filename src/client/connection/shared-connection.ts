import type { Timer } from '../../platform/clock.js'
import { NoReplyError, UnreachableError } from '../errors.js'
import type { KnownCluster, Problem } from '../ports.js'
import { explained, textOf } from './problems.js'
import type { CallTransport, ConnectionEnvironment, Destination } from './transport.js'

/** Streams and calls on one connection. A node allows four times as many. */
const USERS_MAX = 1_000
/** Users that come one after the other would otherwise wait for the same lost handshake for ever. */
const CONNECT_MS_MAX = 15_000
/** How long the connection of a session that has ended waits for the next one. It does not keep the process running. */
const LINGER_MS = 1_000

/** A call, as its connection sees it. */
export interface ConnectionUser {
  /** Called once, and from within `add` if the connection is ready. */
  start(transport: CallTransport): void
  /** The connection has failed. */
  fail(problem: Problem): void
}

/** A connection to an address, while anything uses it. It keeps its protocol: the next connection asks again. */
export class SharedConnection {
  readonly environment: ConnectionEnvironment
  readonly destination: Destination
  /** The cluster from which a welcome has come over this connection. */
  welcomedBy: KnownCluster | undefined
  readonly #onRetired: () => void
  readonly #users = new Set<ConnectionUser>()
  /** Undefined once the handshake is over. */
  #connecting: AbortController | undefined = new AbortController()
  #transport: CallTransport | undefined
  /** Limits the handshake, and later the time without users. */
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

  /** By the clock, because timers stop while a machine is suspended, and its connections don't survive that. */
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

  /** The last user closes the connection, unless it allows it to linger. */
  remove(user: ConnectionUser, mayLinger: boolean): void {
    if (!this.#users.delete(user) || this.#users.size > 0) return
    if (!mayLinger || this.#isRetired) return this.#close()
    this.#unusedSinceMs = this.environment.nowMs()
    this.#transport!.setIdle(true)
    this.#timer = this.environment.afterInBackground(LINGER_MS, () => this.#close())
  }

  /** It gets no new users. A new connection may be accepted, or lead to another node behind the same address. */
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
