import type { ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { WorkQueue } from '../work-queue.js'
import { CallShares } from './call-shares.js'
import { type CallSteps, STEPS_PER_ACTION, STEPS_PER_READING } from './call-steps.js'
import type { PortCall, PortConnection } from './connection.js'
import { ConnectionShares } from './connection-shares.js'
import { Connections, type ConnectionsOptions } from './connections.js'
import { type PortFigures, type PortLimits, UNTAKEN_BYTES_FREE } from './limits.js'
import type { CallMeter, GrpcStatus } from './metered-call.js'

export interface GrpcConnectionsOptions extends ConnectionsOptions {
  readonly limits: PortLimits
  /**
   * The status with which calls are refused: `BUSY` if the port has no room now, `LIMIT` if the client exceeds a limit.
   */
  readonly refused: (code: 'BUSY' | 'LIMIT', reason: string) => GrpcStatus
}

/** All clients together can send some 50 MB in this time, which does no harm. */
const MEASURE_MS = 50
/** Completed writes that are handled at once. Further ones go through the work queue, until its next turn. */
const WRITTEN_AT_ONCE = 64
/** How long services may handle messages in one turn. */
const MESSAGES_MS = 10
/** A message of this size takes little time, whatever is in it. A frame with only a renewal has some 20 bytes. */
const SMALL_MESSAGE_BYTES = 256
/** A longer message may take milliseconds. */
const LARGE_MESSAGE_BYTES = 4_096
/** The text of a status is sent twice: with percent signs, and in base64. */
const STATUS_BYTES = { fixed: 128, perByte: 4 } as const
/** For each connection, between two sweeps. */
const CANCELLED_EARLY_MAX = 256
/** Unary calls of public services, on a connection without a credential. */
export const ANONYMOUS_CALLS_MAX = 4

/** Connections that carry gRPC calls. Also enforces the limits on calls. */
export class GrpcConnections extends Connections implements CallMeter {
  /** See `completeWritesInSteps`. Separate from `writes`, because a client can cheaply make these steps expensive. */
  readonly writeCompletions = this.newWorkQueue()
  /** Separate from `work`, which would otherwise wait for a large message of every connection. */
  readonly #largeMessages = this.newWorkQueue()
  readonly #options: GrpcConnectionsOptions
  readonly #limits: PortLimits
  readonly #shares: CallShares
  readonly #connectionShares: ConnectionShares
  #nextMeasuring: { cancel(): void }
  #callsRefused = 0
  #written = 0
  /** The connections that have had a message in this turn. */
  readonly #served = new Set<PortConnection>()
  #messagesMs = 0

  constructor(options: GrpcConnectionsOptions) {
    super(options)
    this.#options = options
    this.#limits = options.limits
    this.#shares = new CallShares(options.limits)
    this.#connectionShares = new ConnectionShares(options.limits)
    this.#nextMeasuring = this.#measureSoon()
  }

  override get figures(): PortFigures {
    const { callsMax, callsPerConnectionMax } = this.#limits
    return {
      ...super.figures,
      calls: this.#shares.calls,
      callsMax,
      callsPerConnectionMax,
      callsRefused: this.#callsRefused,
    }
  }

  override accept(socket: Socket, isSecure: boolean): PortConnection | undefined {
    const connection = super.accept(socket, isSecure)
    if (connection !== undefined) this.dropUnreadOnClose(connection)
    return connection
  }

  override messageReceived(connection: PortConnection): void {
    super.messageReceived(connection)
    this.#admit(connection)
  }

  override onAuthenticated(connection: PortConnection, name: string): void {
    super.onAuthenticated(connection, name)
    this.#admit(connection)
  }

  /**
   * A connection that may have no further call still gets one at a time for the methods that keep a session alive, or end a wait. Returns
   * whether this call is that one.
   */
  takeSpareCall(connection: PortConnection, stream: ServerHttp2Stream, path: string): boolean {
    if (connection.hasSpareCall || !this.#limits.essentialPaths.has(path)) return false
    if (connection.acceptedCalls < this.#shares.shareOf(connection.address)) return false
    connection.hasSpareCall = true
    stream.once('close', () => {
      connection.hasSpareCall = false
    })
    return true
  }

  /** Returns why a new call must be refused, or undefined. */
  refusalOf(connection: PortConnection): GrpcStatus | undefined {
    const { callsPerConnectionMax } = this.#limits
    const { acceptedCalls } = connection
    if (acceptedCalls >= callsPerConnectionMax) {
      const remedy = 'try again later, or over another connection'
      return this.#refuse(`${callsPerConnectionMax} calls are in progress on this connection; ${remedy}`)
    }
    if (acceptedCalls >= this.#shares.shareOf(connection.address)) {
      const remedy = 'try again later, or on another node'
      return this.#refuse(
        `${this.#shares.calls} calls are in progress on this node, and ${acceptedCalls} of them on this connection; ${remedy}`,
      )
    }
    return this.replyRefusal(connection)
  }

  /** Counts a unary call of a public service until its stream is closed; or returns why it must be refused. */
  addPublicCall(connection: PortConnection, stream: ServerHttp2Stream): GrpcStatus | undefined {
    if (connection.isAnonymous && connection.publicCalls >= ANONYMOUS_CALLS_MAX)
      return this.#refuse(
        `${ANONYMOUS_CALLS_MAX} calls without a credential are in progress on this connection; try again later`,
      )
    connection.publicCalls++
    stream.once('close', () => connection.publicCalls--)
    return undefined
  }

  after(delayMs: number, action: () => void): { cancel(): void } {
    return this.#options.clock.after(delayMs, action)
  }

  schedule(
    connection: PortConnection,
    steps: CallSteps,
    action: () => void,
    countsAs = STEPS_PER_ACTION,
  ): void {
    scheduleIn(this.work, connection, steps, action, countsAs)
  }

  scheduleReading(connection: PortConnection, steps: CallSteps, read: () => void, bytes: number): void {
    const queue = bytes > LARGE_MESSAGE_BYTES ? this.#largeMessages : this.work
    scheduleIn(queue, connection, steps, read, STEPS_PER_READING)
  }

  afterWrite(connection: PortConnection, steps: CallSteps, action: () => void): void {
    if (this.#written === WRITTEN_AT_ONCE) return this.schedule(connection, steps, action)
    if (++this.#written === WRITTEN_AT_ONCE)
      this.work.add(this, () => {
        this.work.spend(WRITTEN_AT_ONCE * STEPS_PER_ACTION)
        this.#written = 0
        return false
      })
    action()
  }

  /**
   * When the time is used up, a connection's first message in this turn still passes if it is small: it may be a renewal. A large one waits,
   * because hundreds of connections can have one that has already left the `InputQueue`.
   */
  hasTimeForMessage(connection: PortConnection, bytes: number): boolean {
    return this.#messagesMs < MESSAGES_MS || (bytes <= SMALL_MESSAGE_BYTES && !this.#served.has(connection))
  }

  deliver(connection: PortConnection, action: () => void): void {
    if (this.#served.size === 0)
      setImmediate(() => {
        this.#served.clear()
        this.#messagesMs = 0
      })
    this.#served.add(connection)
    const beganMs = this.turnNowMs()
    action()
    this.#messagesMs += this.turnNowMs() - beganMs
  }

  /** Node.js writes the statuses that wait together through one buffer, and keeps it for as long as the connection. */
  countStatus(connection: PortConnection, stream: ServerHttp2Stream, text: string): void {
    if (stream.destroyed) return
    const bytes = STATUS_BYTES.fixed + STATUS_BYTES.perByte * Buffer.byteLength(text)
    connection.statusBytes += bytes
    stream.once('close', () => {
      connection.statusBytes -= bytes
    })
    const more = Math.max(0, connection.statusBytes - connection.statusPeakBytes)
    connection.statusPeakBytes += more
    this.countReceived(connection, more)
  }

  onCallOpened(connection: PortConnection, call: PortCall): void {
    connection.calls.add(call)
    if (call.isCounted) this.#countAccepted(connection, 1)
  }

  onCallEnded(connection: PortConnection, call: PortCall): void {
    call.onClosed()
    if (!connection.calls.delete(call)) return
    if (call.isCounted) this.#countAccepted(connection, -1)
    if (connection.calls.size === 0 && connection.state === 'busy') this.enter(connection, 'idle')
  }

  /**
   * Whether the connection has half of the received data that would close it. The service should then stop reading it.
   */
  isCrowded({ receivedBytes }: PortConnection): boolean {
    return receivedBytes >= this.#limits.bufferedBytesPerConnectionMax / 2
  }

  replyRefusal(connection: PortConnection): GrpcStatus | undefined {
    const max = this.#limits.bufferedBytesPerConnectionMax
    if (connection.waitingBytes < max) return undefined
    return this.#refuse(
      `${connection.waitingBytes} bytes of replies wait on this connection; read faster, or request less at once`,
    )
  }

  /** The client cancelled a call before it was passed to gRPC. */
  cancelledEarly(connection: PortConnection): void {
    if (++connection.cancelledEarly > CANCELLED_EARLY_MAX)
      this.closeAbusive(connection, `more than ${CANCELLED_EARLY_MAX} calls reset within a second`)
  }

  tooLarge(what: string, bytes: number, max: number): GrpcStatus {
    this.#callsRefused++
    return this.#options.refused('LIMIT', `${what} of ${bytes} bytes; the limit is ${max} bytes`)
  }

  override close(): void {
    this.#nextMeasuring.cancel()
    super.close()
  }

  protected override onSwept(connection: PortConnection): void {
    const { idleMsMax, messageMsMax, untakenMsMax, pingMs } = this.#limits
    connection.cancelledEarly = 0
    this.#measure(connection)
    this.measureKernel(connection)
    if (connection.needsPing(this.nowMs, pingMs))
      this.#afterSweep(connection, () => connection.ping(this.nowMs))
    if (connection.isUnresponsive(this.nowMs, pingMs))
      this.closeAbusive(connection, `it has not acknowledged a ping within ${pingMs} ms`)
    else if (connection.state === 'idle' && this.nowMs - connection.sinceMs > idleMsMax)
      this.#endIdle(connection)
    else if (connection.waitingBytes > UNTAKEN_BYTES_FREE && this.nowMs - connection.takenAtMs > untakenMsMax)
      this.closeAbusive(connection, `it has accepted no replies for ${untakenMsMax} ms`)
    else for (const call of connection.calls) call.sweep(this.nowMs, messageMsMax)
  }

  protected override onRemoved(connection: PortConnection): void {
    this.#countAccepted(connection, -connection.acceptedCalls)
    connection.calls.clear()
    this.#connectionShares.remove(connection)
  }

  #admit(connection: PortConnection): void {
    if (connection.isAnonymous || connection.isGone) return
    const surplus = this.#connectionShares.admit(connection)
    if (surplus !== undefined) this.displace(surplus, `too many connections; their user: ${surplus.user}`)
  }

  /** Its client has `messageMsMax` to close it, or to complete a request that it has begun. */
  #endIdle(connection: PortConnection): void {
    const { messageMsMax } = this.#limits
    connection.endedAtMs ??= this.nowMs
    if (this.nowMs - connection.endedAtMs > messageMsMax)
      this.closeAbusive(connection, `it is still open ${messageMsMax} ms after its end`)
    else this.#afterSweep(connection, () => connection.end())
  }

  /** One sweep may find thousands of connections to write to. */
  #afterSweep(connection: PortConnection, action: () => void): void {
    this.work.add(connection, () => {
      this.work.spend(STEPS_PER_ACTION)
      action()
      return false
    })
  }

  #refuse(reason: string): GrpcStatus {
    this.#callsRefused++
    return this.#options.refused('BUSY', reason)
  }

  #countAccepted(connection: PortConnection, calls: number): void {
    connection.acceptedCalls += calls
    this.#shares.count(connection.address, calls)
  }

  #measureSoon(): { cancel(): void } {
    return this.#options.clock.after(MEASURE_MS, () => {
      this.#nextMeasuring = this.#measureSoon()
      for (const connection of this.reading.active) this.#measure(connection)
    })
  }

  #measure(connection: PortConnection): void {
    this.countReceived(connection, connection.measureUnread())
  }
}

function scheduleIn(
  queue: WorkQueue,
  connection: PortConnection,
  steps: CallSteps,
  action: () => void,
  countsAs: number,
): void {
  steps.push(action)
  queue.add(connection, () => {
    if (steps.runNext()) queue.spend(countsAs)
    return false
  })
}
