import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { CONNECTION_MEMORY, grantedBytesOf } from '../../protocol/node-limits.js'

export const MEMORY_IS_FULL = 'connections fill the memory of this node; connect to another node'

type Protocol = keyof typeof CONNECTION_MEMORY.protocolBytes

/**
 * Refuses new connections before the gateway reaches its memory ceiling. It does so only if resident memory
 * is near the ceiling, and the connections' estimated sizes (weights) show that they are the cause. So a
 * client that fills the memory with calls and buffers does not keep others out.
 */
export class ConnectionMemory {
  refused = 0
  readonly #isNearCeiling: () => boolean
  readonly #weights = new Map<AcceptedConnection, number>()
  readonly #bytesByAddress = new Map<string, number>()
  #bytes = 0
  /**
   * Connections are always admitted up to this total weight. It rises with the peak weight, up to a cap,
   * because the memory of closed connections is reused.
   */
  #grantedBytes: number
  readonly #grantedBytesMax: number
  /** The weight of the connections admitted beyond the limit without evicting any. */
  #excessBytes = 0
  /**
   * The TLS handshakes admitted although memory is full, and until when each counts against their quota. A
   * refused one keeps counting, because its memory is freed late.
   */
  readonly #spares = new Map<{ readonly address: string }, number>()

  constructor(ceilingBytes: number, residentBytes: () => number = process.memoryUsage.rss) {
    this.#isNearCeiling = () => residentBytes() > ceilingBytes * CONNECTION_MEMORY.fullPart
    const { min, max } = grantedBytesOf(ceilingBytes)
    this.#grantedBytes = min
    this.#grantedBytesMax = max
  }

  /**
   * Returns false if it has refused the connection. When memory is full, a few TLS handshakes still proceed,
   * so that their clients can be told why, or can displace an address that exceeds its share. That address
   * has its own quota of handshakes.
   */
  readonly admitsHandshake = (connection: AcceptedConnection): boolean => {
    if (this.#hasRoom(CONNECTION_MEMORY.tlsBytes)) return this.#admit(connection, CONNECTION_MEMORY.tlsBytes)
    for (const [spare, untilMs] of this.#spares) if (untilMs <= performance.now()) this.#spares.delete(spare)
    const greedy = this.#greedyAddress()
    const alike = [...this.#spares.keys()].filter(
      ({ address }) => (address === greedy) === (connection.address === greedy),
    )
    if (alike.length >= CONNECTION_MEMORY.spareHandshakes) return this.#refuse(connection)
    this.#spares.set(connection, Number.POSITIVE_INFINITY)
    connection.socket.once('close', () => {
      if (this.#spares.delete(connection))
        this.#spares.set({ address: connection.address }, performance.now() + CONNECTION_MEMORY.spareMs)
    })
    return true
  }

  /** Returns false if it has refused the connection, with `lastBytes` as its only reply. */
  admits(connection: AcceptedConnection, protocol: Protocol, lastBytes?: Uint8Array): boolean {
    const { protocolBytes, tlsBytes } = CONNECTION_MEMORY
    const bytes = protocolBytes[protocol] + (connection.isEncrypted ? tlsBytes : 0)
    this.#release(connection)
    const isAdmitted = this.#hasRoom(bytes)
      ? this.#admit(connection, bytes)
      : this.#admitWithoutRoom(connection, bytes)
    if (!isAdmitted) return this.#refuse(connection, lastBytes)
    this.#spares.delete(connection)
    return true
  }

  #hasRoom(bytes: number): boolean {
    return this.#bytes + bytes <= this.#grantedBytes || !this.#isNearCeiling()
  }

  #refuse(connection: AcceptedConnection, lastBytes?: Uint8Array): false {
    this.refused++
    connection.refuse(MEMORY_IS_FULL, lastBytes)
    return false
  }

  #admit(connection: AcceptedConnection, bytes: number): true {
    this.#charge(connection, bytes)
    this.#grantedBytes = Math.min(this.#grantedBytesMax, Math.max(this.#grantedBytes, this.#bytes))
    return true
  }

  /**
   * Admits a connection at the expense of an address that has more than its share. The first few, such as
   * health checks, evict nobody. Each further one evicts connections of equal weight from that address.
   */
  #admitWithoutRoom(connection: AcceptedConnection, bytes: number): boolean {
    const greedy = this.#greedyAddress()
    if (greedy === undefined || greedy === connection.address) return false
    this.#excessBytes += bytes
    while (this.#excessBytes > CONNECTION_MEMORY.excessBytesMax) this.#excessBytes -= this.#evictFrom(greedy)
    this.#charge(connection, bytes)
    connection.socket.once('close', () => {
      this.#excessBytes = Math.max(0, this.#excessBytes - bytes)
    })
    return true
  }

  /** Closes the newest connection without a session, or else the newest of all. Returns its weight. */
  #evictFrom(address: string): number {
    const newestFirst = [...this.#weights].filter(([each]) => each.address === address).reverse()
    const [connection, bytes] = newestFirst.find(([each]) => !each.hasUsedSession) ?? newestFirst[0]!
    this.#release(connection)
    connection.cut('the connections of one address fill the memory of this node')
    return bytes
  }

  #charge(connection: AcceptedConnection, bytes: number): void {
    this.#weights.set(connection, bytes)
    this.#count(connection, bytes)
    connection.socket.once('close', () => this.#release(connection))
  }

  #greedyAddress(): string | undefined {
    const shareBytes = this.#bytes * CONNECTION_MEMORY.addressPart
    for (const [address, bytes] of this.#bytesByAddress) if (bytes > shareBytes) return address
    return undefined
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
