import type { Route } from '../connection/route.js'
import type { ReaderPorts } from '../ports.js'
import { CALL_TIMEOUT_MS } from './any-node.js'

export const MEMBERS_EVERY_MS = 5_000

/**
 * Keeps the route of a client without a session up to date. A client with a session is notified of member
 * changes instead.
 */
export class MemberRefresh {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #preferred: () => string | undefined
  #dueMs: number | undefined

  /** @param preferred returns the address of the session's node */
  constructor(ports: ReaderPorts, route: Route, preferred: () => string | undefined) {
    this.#ports = ports
    this.#route = route
    this.#preferred = preferred
  }

  /**
   * Refreshes the members if a refresh is due. The first reply only starts the interval, so a short-lived
   * client never refreshes.
   */
  onAnswered(address: string): void {
    const { clock, connector } = this.#ports
    this.#dueMs ??= clock.nowMs() + MEMBERS_EVERY_MS
    if (clock.nowMs() < this.#dueMs || this.#preferred() !== undefined) return
    this.#dueMs = clock.nowMs() + MEMBERS_EVERY_MS
    connector.call(address, 'getStatus', {}, CALL_TIMEOUT_MS, this.#route.expectedAt(address)).then(
      (status) => this.onStatus(status, address),
      // Ignore a failure: the known members stay in use, and the reads report outages themselves.
      () => undefined,
    )
  }

  onStatus(status: Parameters<Route['learnStatus']>[0], address: string): void {
    this.#dueMs = this.#ports.clock.nowMs() + MEMBERS_EVERY_MS
    if (this.#preferred() === undefined) this.#route.learnStatus(status, address)
  }
}
