import type { LogIndex, Message, NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { Transport } from './ports/transport.js'

/**
 * A follower without clients learns of a commit up to this much later, which delays its watches and long
 * waits.
 */
export const COMMIT_DELAY_MS = 5
/**
 * Under load, a follower without clients learns the commit index only this often, because applying entries
 * together is cheaper.
 */
export const COMMIT_BATCH_MS = 10
/** A follower counts as having clients for this long after it has forwarded a request. */
export const HAS_CLIENTS_MS = 1_000

type Append = Extract<Message, { kind: 'append_entries' }>

/**
 * Sends Raft's messages, but delays a new commit index for followers without clients. Under load the index
 * travels with a later append, which saves a third of the messages between nodes. Messages keep their order.
 */
export class RaftSender {
  readonly #transport: Pick<Transport, 'send'>
  readonly #clock: Clock
  readonly #held = new Map<NodeId, Message>()
  readonly #hasClientsUntilMs = new Map<NodeId, number>()
  /** For each follower, the commit index that its appends carry until `untilMs`. */
  readonly #repeated = new Map<NodeId, { readonly commit: LogIndex; readonly untilMs: number }>()
  /** The time by which the oldest held message must be sent. */
  #dueMs = 0
  /**
   * The timer for held messages. It keeps running when an append replaces one, so that it need not be set for
   * each commit.
   */
  #timer: Timer | undefined

  constructor(transport: Pick<Transport, 'send'>, clock: Clock) {
    this.#transport = transport
    this.#clock = clock
  }

  /** Records that a client of `origin` is waiting for a commit. */
  onRequest(origin: NodeId): void {
    this.#hasClientsUntilMs.set(origin, this.#clock.nowMs() + HAS_CLIENTS_MS)
  }

  send(to: NodeId, message: Message): void {
    const mayWait =
      message.kind === 'commit' || (message.kind === 'append_entries' && hasUncommittedCommands(message))
    if (mayWait) {
      const nowMs = this.#clock.nowMs()
      const hasClients = nowMs < (this.#hasClientsUntilMs.get(to) ?? Number.NEGATIVE_INFINITY)
      if (!hasClients)
        return message.kind === 'commit'
          ? this.#hold(to, message, nowMs)
          : this.#sendAppend(to, message, nowMs)
    }
    this.#sendHeld(to)
    this.#transport.send(to, { kind: 'raft', message })
  }

  flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#repeated.clear()
    for (const peer of this.#held.keys()) this.#sendHeld(peer)
  }

  /**
   * Sends an append with a possibly older commit index. That is safe, because Raft sends a new index when
   * these entries are committed.
   */
  #sendAppend(to: NodeId, append: Append, nowMs: number): void {
    let repeated = this.#repeated.get(to)
    if (repeated === undefined || nowMs >= repeated.untilMs) {
      repeated = { commit: append.commit, untilMs: nowMs + COMMIT_BATCH_MS }
      this.#repeated.set(to, repeated)
    }
    this.#held.delete(to)
    this.#transport.send(to, { kind: 'raft', message: { ...append, commit: repeated.commit } })
  }

  #hold(to: NodeId, commit: Message, nowMs: number): void {
    if (this.#held.size === 0) this.#dueMs = nowMs + COMMIT_DELAY_MS
    this.#held.set(to, commit)
    if (this.#timer === undefined) this.#flushWhenDue(COMMIT_DELAY_MS)
  }

  #flushWhenDue(delayMs: number): void {
    this.#timer = this.#clock.after(delayMs, () => {
      this.#timer = undefined
      if (this.#held.size === 0) return
      const leftMs = this.#dueMs - this.#clock.nowMs()
      // Timers count whole milliseconds, so one may fire a fraction early.
      if (leftMs < 1) this.flush()
      else this.#flushWhenDue(leftMs)
    })
  }

  #sendHeld(to: NodeId): void {
    const message = this.#held.get(to)
    if (message !== undefined) this.#transport.send(to, { kind: 'raft', message })
    this.#held.delete(to)
  }
}

function hasUncommittedCommands({ entries, commit }: Append): boolean {
  const last = entries.at(-1)
  return last !== undefined && last.index > commit && last.config === undefined
}
