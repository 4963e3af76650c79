import { PoolShare } from '../../collections/byte-pool.js'
import { FairQueue } from '../../collections/fair-queue.js'
import { copyIfSmallView } from '../../platform/small-views.js'
import { FRAME } from '../../protocol/frames.js'
import { accountOf, encodeWeight } from '../../protocol/link.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import type { CallPurpose } from '../../protocol/operations.js'
import type { CallPacer, PacedFlow } from './call-pacer.js'
import type { CoreLink, CreditSink } from './core-link.js'
import type { CallRelay } from './relay.js'

/** A frame for the core that needs credit: the start of a call, or a few requests of its stream. */
export interface ChargedFrame {
  readonly type: number
  /** The frame is dropped if this call is over. */
  readonly call: { readonly number: number; readonly isOver: boolean; hasReachedCore: boolean }
  readonly payload: Uint8Array
  readonly requests: number
  /** The pacer counts the frame as this many calls. The default is 1. */
  readonly mergedCalls?: number
}

export interface CreditTerms {
  /** The pacer queue for new work. gRPC passes none, because it paces calls before their request is read. */
  readonly flow?: PacedFlow
  /** Tells the protocol to stop or resume reading from its client. */
  readonly onPaused?: (isPaused: boolean) => void
}

interface CreditAccount {
  readonly number: number
  readonly share: PoolShare
  /** The frames that wait for credit, queued fairly by call. */
  readonly waiting: FairQueue<ChargedFrame>
}

/**
 * Admission control for one connection. Requests go to the core while the connection has credit, which the
 * core returns once it has answered or queued them. Further requests wait in a backlog. When that is full,
 * callers refuse new work. The connection is paused only as a last resort, because it then can't renew.
 */
export class ConnectionCredit implements CreditSink {
  readonly number: number
  readonly #link: CoreLink
  readonly #buffers: { heldBytes: number }
  readonly #pacer: CallPacer
  readonly #terms: CreditTerms
  readonly #accounts: Readonly<Record<CallPurpose, CreditAccount>>
  readonly #backlog: PoolShare
  /** The bytes added to the backlog since it became full. */
  #unrefusedBytes = 0
  #isPaused = false
  #isClosed = false

  constructor({ link, pools, pacers }: CallRelay, buffers: { heldBytes: number }, terms: CreditTerms) {
    this.number = link.connections.add(this)
    this.#link = link
    this.#buffers = buffers
    this.#pacer = pacers.takes
    this.#terms = terms
    const accountFor = (purpose: CallPurpose): CreditAccount => ({
      number: accountOf(this.number, purpose),
      share: new PoolShare(pools[purpose]),
      waiting: new FairQueue(Number.POSITIVE_INFINITY),
    })
    this.#accounts = { takes: accountFor('takes'), keeps: accountFor('keeps') }
    this.#backlog = new PoolShare(pools.backlog)
  }

  get isBacklogFull(): boolean {
    return this.#backlog.isFull
  }

  /** The frames of one call and purpose keep their order. */
  send(purpose: CallPurpose, frame: ChargedFrame): void {
    const { flow } = this.#terms
    const isPaced = flow !== undefined && purpose === 'takes' && frame.type === FRAME.open
    if (!isPaced || this.#pacer.admits(flow, frame.mergedCalls)) return this.#sendWithCredit(purpose, frame)
    this.#waitForPacer(flow, { ...frame, payload: copyIfSmallView(frame.payload) })
  }

  #waitForPacer(flow: PacedFlow, frame: ChargedFrame): void {
    const bytes = waitingBytesOf(frame.payload)
    this.hold(bytes)
    this.#pacer.wait(
      flow,
      () => {
        this.hold(-bytes)
        if (!frame.call.isOver) this.#sendWithCredit('takes', frame)
      },
      frame.mergedCalls,
    )
  }

  #sendWithCredit(purpose: CallPurpose, frame: ChargedFrame): void {
    const account = this.#accounts[purpose]
    if (account.waiting.isEmpty && !account.share.isFull) return this.#charge(account, frame)
    const bytes = waitingBytesOf(frame.payload)
    account.waiting.push(frame.call, { ...frame, payload: copyIfSmallView(frame.payload) }, bytes)
    this.hold(bytes)
  }

  /** Adds bytes to the backlog's size. A negative number subtracts them. */
  hold(bytes: number): void {
    if (bytes > 0 && this.#backlog.isFull) this.#unrefusedBytes += bytes
    this.#count(bytes)
    this.#update()
  }

  onCredit(purpose: CallPurpose, weight: number): void {
    const account = this.#accounts[purpose]
    account.share.add(-weight)
    this.#count(-weight)
    while (!account.waiting.isEmpty && !account.share.isFull) {
      const { item, bytes } = account.waiting.take()!
      this.#count(-bytes)
      if (!item.call.isOver) this.#charge(account, item)
    }
    this.#update()
  }

  /**
   * Drops the waiting frames. Requests already in the core stay charged, so a client gains no credit by
   * reconnecting.
   */
  close(): void {
    this.#isClosed = true
    for (const { waiting } of Object.values(this.#accounts)) {
      this.#count(-waiting.bytes)
      waiting.clear()
    }
    this.#update()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  #charge({ number, share }: CreditAccount, { type, call, payload, requests }: ChargedFrame): void {
    const weight = payload.length + requests * NODE_LIMITS.requestOverheadBytes
    share.add(weight)
    this.#count(weight)
    call.hasReachedCore = true
    this.#link.send(FRAME.charge, number, encodeWeight(weight))
    this.#link.send(type, call.number, payload)
  }

  #count(bytes: number): void {
    this.#backlog.add(bytes)
    this.#buffers.heldBytes += bytes
  }

  #update(): void {
    if (this.#isClosed && this.#backlog.bytes === 0) this.#link.connections.delete(this.number)
    if (!this.#backlog.isFull) this.#unrefusedBytes = 0
    const mustPause = this.#unrefusedBytes > NODE_LIMITS.unrefusedBytesMax
    if (mustPause === this.#isPaused) return
    this.#isPaused = mustPause
    // Notify later, because a protocol that resumes reading would reenter this class.
    queueMicrotask(() => this.#terms.onPaused?.(this.#isPaused))
  }
}

/**
 * Returns the memory charged for a waiting frame. The overhead counts once, because its requests are still
 * encoded.
 */
export function waitingBytesOf({ length }: Uint8Array): number {
  return length + NODE_LIMITS.requestOverheadBytes
}
