import type { Route } from '../connection/route.js'
import type { ReaderPorts } from '../ports.js'
import { CALL_TIMEOUT_MS } from './any-node.js'

/** How often a client without a session asks for the members. */
export const MEMBERS_EVERY_MS = 5_000

/** Keeps the route of a client up to date while it is in use and has no session, to which the nodes would send each change. */
export class MemberRefresh {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #preferred: () => string | undefined
  #dueMs: number | undefined

  /** @param preferred the address of the session */
  constructor(ports: ReaderPorts, route: Route, preferred: () => string | undefined) {
    this.#ports = ports
    this.#route = route
    this.#preferred = preferred
  }

  /** A node has answered. A client that is used only for a moment asks nothing. */
  onAnswered(address: string): void {
    const { clock, connector } = this.#ports
    this.#dueMs ??= clock.nowMs() + MEMBERS_EVERY_MS
    if (clock.nowMs() < this.#dueMs || this.#preferred() !== undefined) return
    this.#dueMs = clock.nowMs() + MEMBERS_EVERY_MS
    connector.call(address, 'getStatus', {}, CALL_TIMEOUT_MS, this.#route.expectedAt(address)).then(
      (status) => this.onStatus(status, address),
      // The members that are known stay in use, and the reads themselves report an outage.
      () => undefined,
    )
  }

  onStatus(status: Parameters<Route['learnStatus']>[0], address: string): void {
    this.#dueMs = this.#ports.clock.nowMs() + MEMBERS_EVERY_MS
    if (this.#preferred() === undefined) this.#route.learnStatus(status, address)
  }
}
