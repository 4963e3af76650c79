import type { Logger } from 'pino'
import type { NodeId } from '../../../raft/index.js'
import { backoffMs } from '../../platform/backoff.js'
import type { Clock, Timer } from '../../platform/clock.js'
import { memberName } from '../../platform/member-id.js'
import type { FenceReason } from '../../replica/ports/identity-store.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import { Connection, type Dial } from './connection.js'
import { BACKOFF_FIRST_MS, BACKOFF_MAX_MS } from './limits.js'
import type { OutboundLink } from './peer-table.js'

export interface PeerLinkOptions {
  readonly peer: NodeId
  readonly address: string
  /**
   * The peer's address in the configuration file, which is tried in turn with `address`. Without it, nodes
   * that have all moved could not find each other to commit their new addresses.
   */
  readonly configured: string | undefined
  readonly dial: (address: string) => Dial
  readonly clock: Clock
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number
  readonly logger: Logger
  readonly onConnected: (peer: NodeId) => void
  readonly onDisconnected: (peer: NodeId) => void
  readonly onFencedOff: (peer: NodeId, reason: string, fenceReason: FenceReason) => void
}

const MOVED =
  'this peer is at the address in the configuration file, but the cluster has another: if it has moved, run "lockkeeper members update"'

export class PeerLink implements OutboundLink {
  readonly #options: PeerLinkOptions
  #connection: Connection | undefined
  #welcomedAt: number | undefined
  #attempts = 0
  #retry: Timer | undefined
  #address: string
  #dialed: string
  readonly #reported = new Map<string, string>()
  #dropping = false

  constructor(options: PeerLinkOptions) {
    this.#options = options
    this.#address = options.address
    this.#dialed = options.address
  }

  adopt(address: string): boolean {
    if (address === this.#dialed) this.#address = address
    return address === this.#address
  }

  get connected(): boolean {
    return this.#connection?.welcomed ?? false
  }

  dial(): void {
    const { dial, clock } = this.#options
    this.#connection = new Connection(dial(this.#dialed), clock, {
      onWelcome: () => this.#welcomed(),
      onEnd: (reason, fenceReason) => this.#ended(reason, fenceReason),
    })
  }

  dialNow(): void {
    if (this.#connection !== undefined) return
    this.#retry?.cancel()
    this.dial()
  }

  send(item: PeerItem): void {
    if (!this.connected) return
    const dropped = this.#connection?.send(item) === false
    if (dropped && !this.#dropping)
      this.#log().warn('the buffer for this peer is full: messages are dropped until it drains')
    this.#dropping = dropped
  }

  stop(): void {
    this.#retry?.cancel()
    this.#connection?.close()
    this.#connection = undefined
  }

  redial(): void {
    this.stop()
    this.#welcomedAt = undefined
    this.dial()
  }

  #welcomed(): void {
    this.#welcomedAt = this.#options.clock.nowMs()
    this.#reported.clear()
    this.#log().info('connected to this peer')
    if (this.#dialed !== this.#address) this.#log().warn({ registered: this.#address }, MOVED)
    this.#options.onConnected(this.#options.peer)
  }

  #ended(reason: string, fenceReason: FenceReason | undefined): void {
    const { configured = this.#address, clock, peer, onDisconnected, onFencedOff } = this.#options
    const welcomedAt = this.#welcomedAt
    this.#connection = undefined
    this.#welcomedAt = undefined
    if (welcomedAt !== undefined && clock.nowMs() - welcomedAt > BACKOFF_MAX_MS) this.#attempts = 0
    const pauseMs = backoffMs(this.#attempts++, BACKOFF_FIRST_MS, BACKOFF_MAX_MS, this.#options.random)
    this.#retry = clock.after(pauseMs, () => this.dial())
    this.#report(reason)
    if (welcomedAt === undefined) this.#dialed = this.#dialed === this.#address ? configured : this.#address
    else onDisconnected(peer)
    if (fenceReason !== undefined) onFencedOff(peer, reason, fenceReason)
  }

  #report(reason: string): void {
    if (reason === this.#reported.get(this.#dialed)) return
    this.#reported.set(this.#dialed, reason)
    this.#log().warn({ reason }, "can't connect to this peer; retrying")
  }

  #log(): Logger {
    const { logger, peer } = this.#options
    return logger.child({ peer: memberName(peer), address: this.#dialed })
  }
}
