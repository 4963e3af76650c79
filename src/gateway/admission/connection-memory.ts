import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { CONNECTION_MEMORY, connectionBytesMinOf } from '../../protocol/node-limits.js'

export const MEMORY_IS_FULL = 'connections fill the memory of this node; connect to another node'

type Protocol = keyof typeof CONNECTION_MEMORY.protocolBytes

/**
 * Refuses new connections before they take the gateway to its ceiling. What a connection costs depends on the client and on
 * Node.js, so the resident memory decides. The weights only show whether the connections are the cause: calls and buffers
 * have limits of their own, and a client that fills those must not keep others out.
 */
export class ConnectionMemory {
  refused = 0
  readonly #isNearCeiling: () => boolean
  readonly #weights = new Map<AcceptedConnection, number>()
  readonly #bytesByAddress = new Map<string, number>()
  #bytes = 0
  /** Connections may always weigh this much. It rises to their peak, because the memory of closed ones stays resident, and is reused. */
  #grantedBytes: number
  #spareHandshakes = 0

  constructor(ceilingBytes: number, residentBytes: () => number = process.memoryUsage.rss) {
    this.#isNearCeiling = () => residentBytes() > ceilingBytes * CONNECTION_MEMORY.fullPart
    this.#grantedBytes = connectionBytesMinOf(ceilingBytes)
  }

  /** Returns false if it has refused the connection. Without room, a few handshakes continue, so that their clients learn the reason. */
  readonly admitsHandshake = (connection: AcceptedConnection): boolean => {
    if (this.#charge(connection, CONNECTION_MEMORY.tlsBytes)) return true
    if (this.#spareHandshakes >= CONNECTION_MEMORY.spareHandshakes) return this.#refuse(connection)
    this.#spareHandshakes++
    connection.socket.once('close', () => this.#spareHandshakes--)
    return true
  }

  /** Returns false if it has refused the connection, with `lastBytes` as its only reply. */
  admits(connection: AcceptedConnection, protocol: Protocol, lastBytes?: Uint8Array): boolean {
    const { protocolBytes, tlsBytes } = CONNECTION_MEMORY
    const bytes = protocolBytes[protocol] + (connection.isEncrypted ? tlsBytes : 0)
    return this.#charge(connection, bytes) || this.#refuse(connection, lastBytes)
  }

  #refuse(connection: AcceptedConnection, lastBytes?: Uint8Array): false {
    this.refused++
    connection.refuse(MEMORY_IS_FULL, lastBytes)
    return false
  }

  #charge(connection: AcceptedConnection, bytes: number): boolean {
    this.#release(connection)
    while (this.#bytes + bytes > this.#grantedBytes && this.#isNearCeiling())
      if (!this.#evictFor(connection)) return false
    this.#weights.set(connection, bytes)
    this.#count(connection, bytes)
    this.#grantedBytes = Math.max(this.#grantedBytes, this.#bytes)
    connection.socket.once('close', () => this.#release(connection))
    return true
  }

  /** One address may fill the memory while nobody else needs it. Then it gives up its newest connections, down to its share. */
  #evictFor({ address }: AcceptedConnection): boolean {
    const shareBytes = this.#bytes * CONNECTION_MEMORY.addressPart
    const greedy = [...this.#bytesByAddress].find(([, bytes]) => bytes > shareBytes)?.[0]
    if (greedy === undefined || greedy === address) return false
    const newest = [...this.#weights.keys()].reverse().find((each) => each.address === greedy)!
    this.#release(newest)
    newest.cut('the connections of one address fill the memory of this node')
    return true
  }

  #release(connection: AcceptedConnection): void {
    this.#count(connection, -(this.#weights.get(connection) ?? 0))
    this.#weights.delete(connection)
  }

  #count({ address }: AcceptedConnection, bytes: number): void {
    this.#bytes += bytes
    const own = (this.#bytesByAddress.get(address) ?? 0) + bytes
    if (own > 0) this.#bytesByAddress.set(address, own)
    else this.#bytesByAddress.delete(address)
  }
}
