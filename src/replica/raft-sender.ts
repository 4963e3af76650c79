import type { LogIndex, Message, NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { Transport } from './ports/transport.js'

/** Watches on a quiet follower, and clients that have waited there for long, are notified up to this much later. */
export const COMMIT_DELAY_MS = 5
/** While entries keep coming, such a follower learns the commit index this often. It takes less time to apply them together. */
export const COMMIT_BATCH_MS = 10
/** A follower counts as having clients for this long after it has forwarded a request. */
export const HAS_CLIENTS_MS = 1_000

type Append = Extract<Message, { kind: 'append_entries' }>

/**
 * Sends the messages of Raft, but holds back a new commit index for a follower without clients. Under load it
 * goes with a later append, which saves a third of the frames between nodes. Messages keep their order, and Raft allows any delay.
 */
export class RaftSender {
  readonly #transport: Pick<Transport, 'send'>
  readonly #clock: Clock
  readonly #held = new Map<NodeId, Message>()
  readonly #hasClientsUntilMs = new Map<NodeId, number>()
  /** The commit index that the appends to a follower repeat, and until when. */
  readonly #repeated = new Map<NodeId, { readonly commit: LogIndex; readonly untilMs: number }>()
  /** The oldest message that is held back must be sent by then. */
  #dueMs = 0
  /** It keeps running when an append replaces what was held back, so that a commit needs no timer of its own. */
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

  /** Sends all that is held back. */
  flush(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#repeated.clear()
    for (const peer of this.#held.keys()) this.#sendHeld(peer)
  }

  /** The newest commit index can be left out, because Raft sends another one when these entries are committed. */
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
