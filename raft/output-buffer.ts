import type {
  IgnoredReason,
  IgnoredRequest,
  LeaderRequest,
  OutgoingMessage,
  Output,
  ReadResult,
  Violation,
  ViolationReason,
} from './io.js'
import type { Message } from './message.js'
import type { LogIndex, NodeId } from './types.js'

const NONE = Object.freeze([])

/** Collects the output of one step, in order. The lists are allocated lazily. */
export class OutputBuffer {
  #send: OutgoingMessage[] | undefined
  #sendAfterWrite: OutgoingMessage[] | undefined
  #reads: ReadResult[] | undefined
  #snapshots: NodeId[] | undefined
  #ignored: IgnoredRequest[] | undefined
  #violations: Violation[] | undefined

  send(to: NodeId, message: Message): void {
    this.#send ??= []
    this.#send.push({ to, message })
  }

  /** Use this for messages that depend on this node's disk (§3.8), such as votes and accepted appends. */
  sendAfterWrite(to: NodeId, message: Message): void {
    this.#sendAfterWrite ??= []
    this.#sendAfterWrite.push({ to, message })
  }

  resolveRead(id: number, index: LogIndex | undefined): void {
    this.#reads ??= []
    this.#reads.push({ id, index })
  }

  sendSnapshot(to: NodeId): void {
    this.#snapshots ??= []
    this.#snapshots.push(to)
  }

  reportIgnored(request: LeaderRequest, reason: IgnoredReason): void {
    this.#ignored ??= []
    this.#ignored.push({ request, reason })
  }

  reportViolation(from: NodeId, reason: ViolationReason, message: string): void {
    if (this.#violations?.some((known) => known.from === from)) return
    this.#violations ??= []
    this.#violations.push({ from, reason, message })
  }

  take(write: Output['write'], committed: Output['committed'], status: Output['status']): Output {
    const output = {
      write,
      send: this.#send ?? NONE,
      sendAfterWrite: this.#sendAfterWrite ?? NONE,
      reads: this.#reads ?? NONE,
      snapshots: this.#snapshots ?? NONE,
      ignored: this.#ignored ?? NONE,
      violations: this.#violations ?? NONE,
      committed,
      status,
    }
    this.#send = this.#sendAfterWrite = this.#reads = undefined
    this.#snapshots = this.#ignored = this.#violations = undefined
    return output
  }
}
