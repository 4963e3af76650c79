import type { Message, NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { Transport } from './ports/transport.js'

/** Watches on a quiet follower, and clients that have waited there for long, are notified up to this much later. */
export const COMMIT_DELAY_MS = 5
/** A follower counts as having clients for this long after it has forwarded a request. */
export const HAS_CLIENTS_MS = 1_000

/**
 * Sends the messages of Raft, but holds back a new commit index for a follower without clients. Under load it
 * goes with the next append, which saves a third of the frames between nodes. Messages keep their order, and Raft allows any delay.
 */
export class RaftSender {
  readonly #transport: Pick<Transport, 'send'>
  readonly #clock: Clock
  readonly #held = new Map<NodeId, Message>()
  readonly #hasClientsUntilMs = new Map<NodeId, number>()
  #timer: Timer | undefined

  constructor(transport: Pick<Transport, 'send'>, clock: Clock) {
    this.#transport = transport
    this.#clock = clock
  }

  /** A client of `origin` waits for a commit. */
  onRequest(origin: NodeId): void {
    this.#hasClientsUntilMs.set(origin, this.#clock.nowMs() + HAS_CLIENTS_MS)
  }

  send(to: NodeId, message: Message): void {
    if (message.kind === 'commit' && !this.#hasClients(to)) {
      this.#held.set(to, message)
      this.#timer ??= this.#clock.after(COMMIT_DELAY_MS, () => this.flush())
      return
    }
    this.#sendHeld(to)
    this.#transport.send(to, { kind: 'raft', message })
  }

  /** Sends all that is held back. */
  flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const peer of this.#held.keys()) this.#sendHeld(peer)
  }

  #hasClients(peer: NodeId): boolean {
    return this.#clock.nowMs() < (this.#hasClientsUntilMs.get(peer) ?? Number.NEGATIVE_INFINITY)
  }

  #sendHeld(to: NodeId): void {
    const message = this.#held.get(to)
    if (message !== undefined) this.#transport.send(to, { kind: 'raft', message })
    this.#held.delete(to)
  }
}
