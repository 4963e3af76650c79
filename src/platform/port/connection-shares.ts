import type { PortConnection } from './connection.js'
import type { ConnectionLimits } from './limits.js'

/** Of each limit on connections, the part that is kept for those whose user is not known yet. */
const ARRIVING_PART = 1 / 16

/**
 * Divides the connections of a port among users. A connection is admitted when it has sent a request, with a valid credential if one is
 * needed. Admitted connections never fill the port, so there is room for a client of another user to get that far.
 */
export class ConnectionShares {
  readonly #max: number
  readonly #perAddressMax: number
  /** Oldest first. */
  readonly #admitted = new Set<PortConnection>()
  readonly #byAddress = new Map<string, Set<PortConnection>>()

  constructor({ connectionsMax, connectionsPerAddressMax }: ConnectionLimits) {
    this.#max = Math.ceil(connectionsMax * (1 - ARRIVING_PART))
    this.#perAddressMax = Math.ceil(connectionsPerAddressMax * (1 - ARRIVING_PART))
  }

  /** Returns the connection that must be closed and removed to make room, which may be this one; undefined if there is room. */
  admit(connection: PortConnection): PortConnection | undefined {
    if (this.#admitted.has(connection)) return undefined
    const ofAddress = this.#byAddress.get(connection.address) ?? new Set()
    this.#byAddress.set(connection.address, ofAddress.add(connection))
    this.#admitted.add(connection)
    if (ofAddress.size > this.#perAddressMax) return surplusOf(ofAddress)
    return this.#admitted.size > this.#max ? surplusOf(this.#admitted) : undefined
  }

  remove(connection: PortConnection): void {
    if (!this.#admitted.delete(connection)) return
    const ofAddress = this.#byAddress.get(connection.address)!
    ofAddress.delete(connection)
    if (ofAddress.size === 0) this.#byAddress.delete(connection.address)
  }
}

/** The oldest connection without calls, or else the newest of the users with the most. */
function surplusOf(connections: ReadonlySet<PortConnection>): PortConnection | undefined {
  const counts = new Map<string, number>()
  let most = 0
  let newest: PortConnection | undefined
  for (const connection of connections) {
    if (connection.state === 'idle') return connection
    const count = (counts.get(connection.user) ?? 0) + 1
    counts.set(connection.user, count)
    if (count < most) continue
    most = count
    newest = connection
  }
  return newest
}
