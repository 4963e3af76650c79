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
    if (message.kind === 'append_entries' && hasUncommittedCommands(message) && !this.#hasClients(to))
      return this.#sendAppend(to, message)
    this.#sendHeld(to)
    this.#transport.send(to, { kind: 'raft', message })
  }

  /** Sends all that is held back. */
  flush(): void {
    this.#cancelTimer()
    this.#repeated.clear()
    for (const peer of this.#held.keys()) this.#sendHeld(peer)
  }

  /** The newest commit index can be left out, because Raft sends another one when these entries are committed. */
  #sendAppend(to: NodeId, append: Append): void {
    const nowMs = this.#clock.nowMs()
    let repeated = this.#repeated.get(to)
    if (repeated === undefined || nowMs >= repeated.untilMs) {
      repeated = { commit: append.commit, untilMs: nowMs + COMMIT_BATCH_MS }
      this.#repeated.set(to, repeated)
    }
    this.#held.delete(to)
    if (this.#held.size === 0) this.#cancelTimer()
    this.#transport.send(to, { kind: 'raft', message: { ...append, commit: repeated.commit } })
  }

  #cancelTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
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

function hasUncommittedCommands({ entries, commit }: Append): boolean {
  const last = entries.at(-1)
  return last !== undefined && last.index > commit && last.config === undefined
}
