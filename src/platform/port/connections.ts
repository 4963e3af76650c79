import type { Socket } from 'node:net'
import type { Logger } from 'pino'
import { systemClock } from '../clock.js'
import { WorkQueue } from '../work-queue.js'
import { closingOrder } from './buffer-shares.js'
import { type ConnectionState, PortConnection } from './connection.js'
import { type InputLane, InputQueue } from './input-queue.js'
import { beforeEachRead, resetOnClose, scheduleEnd } from './internals.js'
import type { ConnectionFigures, ConnectionLimits } from './limits.js'
import { ReadingTurn } from './reading-turn.js'

export interface ConnectionsOptions {
  readonly limits: ConnectionLimits
  readonly clock: Pick<typeof systemClock, 'nowMs' | 'after'>
  /** Measures the work of each turn of the event loop. The time of the system, except in tests. */
  readonly turnNowMs?: () => number
  readonly logger: Logger
  /** Those who connect, for messages: "clients". */
  readonly listensFor: string
}

const SWEEP_MS = 1_000
/** Up to this part of the connections is closed for lack of a credential only if none is idle: load balancers have none, and a token takes time to verify. */
const ANONYMOUS_PART_KEPT = 1 / 4

/** The connections of a port. Enforces the limits: refuses and closes connections. */
export class Connections {
  /** Work that need not be done while a socket is read. Connections take turns. */
  readonly work: WorkQueue
  /** For slices of large writes. HTTP/2 reads nothing during a write, so slices must not wait for other work. */
  readonly writes: WorkQueue
  /** A separate queue, so that closing a connection does not wait for the calls of others. */
  readonly #cuts: WorkQueue
  readonly #input: InputQueue
  readonly #options: ConnectionsOptions
  readonly #limits: ConnectionLimits
  /** Of the buffers, for each connection. Together that is half of them. */
  readonly #reservedBytes: number
  readonly #byKey = new Map<string, PortConnection>()
  /** Its active connections are those that have sent something since the last sweep. */
  protected readonly reading: ReadingTurn<PortConnection>
  protected readonly turnNowMs: () => number
  /** By state. The one that has been in its state for the longest time comes first. */
  readonly #byState: Record<ConnectionState, Set<PortConnection>> = {
    silent: new Set(),
    idle: new Set(),
    busy: new Set(),
  }
  /** Those that have sent a message, but no valid credential. Oldest first. */
  readonly #anonymous = new Set<PortConnection>()
  readonly #countByAddress = new Map<string, number>()
  #nextSweep: { cancel(): void }
  nowMs: number
  #bufferedBytes = 0
  #fills = 0
  #refused = 0
  #closed = 0
  #trimDue = false
  #isClosed = false
  /** Why connections were refused or closed since the last sweep. */
  readonly #reasons = new Map<string, number>()

  constructor(options: ConnectionsOptions) {
    this.#options = options
    this.#limits = options.limits
    this.#reservedBytes = options.limits.bufferedBytesMax / options.limits.connectionsMax / 2
    const { turnNowMs = systemClock.nowMs } = options
    this.turnNowMs = turnNowMs
    this.work = this.newWorkQueue()
    this.writes = this.newWorkQueue()
    this.#cuts = this.newWorkQueue()
    this.#input = new InputQueue(turnNowMs)
    // Expensive data of one connection must not use up the time for reading others.
    const readingNowMs = (): number => turnNowMs() - this.#input.spentMs
    this.reading = new ReadingTurn(() => this.#byKey.values(), readingNowMs)
    this.nowMs = options.clock.nowMs()
    this.#nextSweep = this.#sweepSoon()
  }

  get figures(): ConnectionFigures {
    const { connectionsMax, connectionsPerAddressMax } = this.#limits
    const { bufferedBytesMax, bufferedBytesPerConnectionMax } = this.#limits
    return {
      connections: this.#byKey.size,
      connectionsMax,
      connectionsPerAddressMax,
      bufferedBytes: this.#bufferedBytes,
      bufferedBytesMax,
      bufferedBytesPerConnectionMax,
      connectionsRefused: this.#refused,
      connectionsClosed: this.#closed,
    }
  }

  /** `key` is the address and port of the client, as gRPC names it. */
  get(key: string): PortConnection | undefined {
    return this.#byKey.get(key)
  }

  /**
   * Returns undefined if the connection must be closed. If there is no room, one without calls or without a credential is
   * closed in its place if possible.
   */
  accept(socket: Socket, isSecure: boolean): PortConnection | undefined {
    // It is closed already, and has no address.
    if (socket.remoteAddress === undefined) return undefined
    const connection = new PortConnection(socket, this.nowMs, isSecure)
    // A host name may have several addresses of this machine, to which a client can connect from the same port.
    if (this.#byKey.has(connection.key) || !this.#makeRoom(connection.address)) {
      this.#refused++
      return undefined
    }
    this.#byKey.set(connection.key, connection)
    this.#byState.silent.add(connection)
    this.#countByAddress.set(connection.address, (this.#countByAddress.get(connection.address) ?? 0) + 1)
    socket.once('close', () => this.#remove(connection))
    beforeEachRead(socket, () => {
      if (this.#has(connection)) this.reading.hasRead(connection)
    })
    scheduleEnd(socket, (step) => this.scheduleInput(connection, 'end', step))
    this.observeEnd(connection, socket)
    return connection
  }

  /**
   * Destroys the session when `socket` ends, which is that of the connection or the one that decrypts it. To be called before HTTP/2 or TLS
   * listens to it.
   */
  observeEnd(connection: PortConnection, socket: Socket): void {
    // This ends a session without streams now, in a turn whose length is limited. For the others, see `SessionEnd`.
    // Node.js also fails an assertion if a session that reads in pieces writes after it has seen the end.
    const onEnd = () => connection.session?.destroy()
    socket.once('end', onEnd).once('error', onEnd)
  }

  /** See `ScheduleInput`. */
  scheduleInput(connection: PortConnection, lane: InputLane, step: () => void): void {
    this.#input.add(connection.user, lane, () => {
      if (!connection.isClosing) step()
    })
  }

  messageReceived(connection: PortConnection): void {
    if (connection.isAnonymous && this.#has(connection)) this.#anonymous.add(connection)
    this.enter(connection, 'busy')
  }

  /** The client has shown a valid credential, with this name. */
  onAuthenticated(connection: PortConnection, name: string): void {
    connection.nameUser(name)
    connection.isAnonymous = false
    this.#anonymous.delete(connection)
  }

  countReceived(connection: PortConnection, bytes: number): void {
    if (!this.#has(connection)) return
    connection.receivedBytes += bytes
    this.#countBuffered(connection, bytes)
    if (bytes > 0) this.#trimIfNeeded(connection.receivedBytes)
  }

  replyWaits(connection: PortConnection, bytes: number): void {
    if (!this.#has(connection)) return
    if (bytes < 0 || connection.waitingBytes === 0) connection.takenAtMs = this.nowMs
    connection.waitingBytes += bytes
    this.#countBuffered(connection, bytes)
    if (bytes > 0) this.#trimIfNeeded(0)
  }

  /** Counts what the kernel may have for a client that does not read. */
  protected measureKernel(connection: PortConnection): void {
    if (!this.#has(connection)) return
    this.#countBuffered(connection, connection.measureKernelBytes())
    this.#trimIfNeeded(0)
  }

  closeAbusive(connection: PortConnection, reason: string): void {
    if (this.#has(connection)) this.#cut(connection, reason)
  }

  /** Makes its close a reset if the kernel may still have much for it. Not when the port closes: the last replies should still arrive. */
  dropUnreadOnClose(connection: PortConnection): void {
    resetOnClose(connection.socket, () => connection.needsReset && !this.#isClosed)
  }

  close(): void {
    this.#isClosed = true
    this.#nextSweep.cancel()
    // Without a reason: gRPC clients repeat the calls of a lost connection.
    for (const connection of this.#byKey.values())
      this.#closeSoon(connection, () => connection.socket.destroy())
  }

  /** It has a budget of its own in each turn of the event loop. */
  protected newWorkQueue(): WorkQueue {
    return new WorkQueue({ ...systemClock, nowMs: this.turnNowMs, after: (_, run) => setImmediate(run) })
  }

  /** Closes a connection whose client has done nothing wrong. It gets no reason, so gRPC lets it repeat its calls. */
  protected displace(connection: PortConnection, reason: string): void {
    this.#cut(connection, reason, () => connection.socket.destroy())
  }

  /** Called once a second for each connection that is within the limits. */
  protected onSwept(_connection: PortConnection): void {}

  /** The port no longer counts this connection. */
  protected onRemoved(_connection: PortConnection): void {}

  #has(connection: PortConnection): boolean {
    return !connection.isGone
  }

  #makeRoom(address: string): boolean {
    const { connectionsMax, connectionsPerAddressMax } = this.#limits
    if ((this.#countByAddress.get(address) ?? 0) >= connectionsPerAddressMax)
      return this.#closeOne(`more than ${connectionsPerAddressMax} connections from one address`, address)
    if (this.#byKey.size < connectionsMax) return true
    return this.#closeOne(`more than ${connectionsMax} connections`, undefined)
  }

  /**
   * Closes the connection that has been silent for the longest time, or else anonymous, or else idle. A new one has had no time for a
   * request, so it comes after the idle ones, as do a few anonymous ones. Returns false if there is none.
   */
  #closeOne(reason: string, address: string | undefined): boolean {
    const oldest = (connections: Iterable<PortConnection>): PortConnection | undefined => {
      for (const each of connections) if (address === undefined || each.address === address) return each
      return undefined
    }
    const silent = oldest(this.#byState.silent)
    const anonymous =
      this.#anonymous.size > this.#limits.connectionsMax * ANONYMOUS_PART_KEPT ? this.#anonymous : []
    const isNew = silent === undefined || this.nowMs - silent.sinceMs <= SWEEP_MS
    // Otherwise a few anonymous connections could take all the room that `ConnectionShares` keeps for new ones.
    const last =
      this.#anonymous.size > this.#byState.silent.size
        ? (oldest(this.#anonymous) ?? silent)
        : (silent ?? oldest(this.#anonymous))
    const connection = isNew ? (oldest(anonymous) ?? oldest(this.#byState.idle) ?? last) : silent
    if (connection === undefined) this.countReason(reason)
    else this.#cut(connection, reason)
    return connection !== undefined
  }

  enter(connection: PortConnection, state: ConnectionState): void {
    if (connection.state === state || !this.#has(connection)) return
    this.#byState[connection.state].delete(connection)
    this.#byState[state].add(connection)
    connection.state = state
    connection.sinceMs = this.nowMs
  }

  #remove(connection: PortConnection): void {
    if (!this.#has(connection)) return
    connection.isGone = true
    this.#byKey.delete(connection.key)
    this.#anonymous.delete(connection)
    this.reading.remove(connection)
    this.#byState[connection.state].delete(connection)
    this.#bufferedBytes -= connection.bufferedBytes
    this.onRemoved(connection)
    const count = this.#countByAddress.get(connection.address)! - 1
    if (count > 0) this.#countByAddress.set(connection.address, count)
    else this.#countByAddress.delete(connection.address)
  }

  /** `bytes` have been added to the buffers of the connection. */
  #countBuffered(connection: PortConnection, bytes: number): void {
    this.#bufferedBytes += bytes
    if (connection.bufferedBytes - bytes <= this.#reservedBytes) connection.fillOrder = ++this.#fills
  }

  #trimIfNeeded(receivedBytes: number): void {
    const { bufferedBytesMax, bufferedBytesPerConnectionMax } = this.#limits
    if (this.#trimDue) return
    if (receivedBytes <= bufferedBytesPerConnectionMax && this.#bufferedBytes <= bufferedBytesMax) return
    // By then, most messages that were complete have been delivered.
    this.#trimDue = true
    setImmediate(() => this.#trim())
  }

  #trim(): void {
    this.#trimDue = false
    const { bufferedBytesMax, bufferedBytesPerConnectionMax } = this.#limits
    for (const connection of this.#byKey.values())
      if (connection.receivedBytes > bufferedBytesPerConnectionMax)
        this.#cut(connection, `more than ${bufferedBytesPerConnectionMax} bytes of unread messages`)
    if (this.#bufferedBytes <= bufferedBytesMax) return
    for (const connection of closingOrder(this.#byKey.values(), this.#reservedBytes)) {
      this.#cut(
        connection,
        `all ${bufferedBytesMax} bytes of buffers are in use; largest user: ${connection.user}`,
      )
      if (this.#bufferedBytes <= bufferedBytesMax) return
    }
  }

  #sweepSoon(): { cancel(): void } {
    return this.#options.clock.after(SWEEP_MS, () => {
      this.#nextSweep = this.#sweepSoon()
      this.#sweep()
    })
  }

  #sweep(): void {
    const { silentMsMax } = this.#limits
    this.nowMs = this.#options.clock.nowMs()
    this.reading.active.clear()
    for (const connection of [...this.#byKey.values()]) {
      const forMs = this.nowMs - connection.sinceMs
      if (connection.state === 'silent' && forMs > silentMsMax)
        this.#cut(connection, `no request within ${silentMsMax} ms`)
      else if (connection.expiresMs < Date.now()) this.#cut(connection, 'its certificate has expired')
      else this.onSwept(connection)
    }
    this.#report()
  }

  #cut(connection: PortConnection, reason: string, close = () => connection.cut()): void {
    this.#closed++
    this.countReason(reason)
    this.#remove(connection)
    this.#closeSoon(connection, close)
  }

  /**
   * Not at once, because many connections with hundreds of calls each may have to be closed. It is not read meanwhile.
   */
  #closeSoon(connection: PortConnection, close: () => void): void {
    connection.isClosing = true
    connection.setReading(false)
    this.#cuts.add(this, () => {
      close()
      return false
    })
  }

  /** A connection was refused or closed for this reason, which is logged soon. */
  countReason(reason: string): void {
    this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1)
  }

  #report(): void {
    for (const [reason, count] of this.#reasons)
      this.#options.logger.warn(
        { reason, count },
        `connections of ${this.#options.listensFor} refused or closed`,
      )
    this.#reasons.clear()
  }
}
