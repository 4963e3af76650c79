import type { ClaimId, CommandReply } from '../../machine/commands/command.js'
import type { OperationName } from '../../protocol/operations.js'
import type { ReplyListener } from '../../replica/proposals/proposals.js'
import type { Attachments } from '../attachments/attachments.js'
import type { EndAudit } from '../audit-log/audit.js'
import type { Charge } from '../link/charge.js'
import type { FinalReply } from '../messages/operations.js'

/** The stream or call that a request came from. */
export interface RequestSource {
  /** It has ended. The claim keeps its place: the same request, repeated at any node, finds it. */
  readonly isGone: boolean
  /** The request is in the log, and its claim waits in the queue. */
  onQueued(request: PendingRequest, claim: ClaimId): void
  /** Called once, unless the source is gone by then. */
  onReply(request: PendingRequest, reply: FinalReply): void
}

const NO_SOURCE: RequestSource = { isGone: true, onQueued: () => undefined, onReply: () => undefined }

/** A command on its way to its reply: through the log, and through the queue if it has to wait. */
export class PendingRequest implements ReplyListener {
  readonly #attachments: Attachments
  #source: RequestSource
  #stopListening: (() => void) | undefined
  /** Set when it waits in a queue. */
  claim: ClaimId | undefined
  /** A request of a stream holds its credit until it is answered or queued. */
  charge: Charge | undefined
  /** Its neighbours in `StreamRequests`. */
  previous: PendingRequest | undefined
  next: PendingRequest | undefined

  constructor(
    attachments: Attachments,
    source: RequestSource,
    readonly slot = 0,
    readonly seq = 0,
    readonly operation?: OperationName,
    readonly endAudit?: EndAudit,
  ) {
    this.#attachments = attachments
    this.#source = source
  }

  get isGone(): boolean {
    return this.#source.isGone
  }

  onReply(reply: CommandReply): void {
    if (this.isGone) return
    if (reply.kind !== 'queued') return this.#source.onReply(this, reply)
    this.claim = reply.claim
    this.endAudit?.onQueued(reply.claim)
    this.#stopListening = this.#attachments.onDecided(reply.claim, (outcome) => {
      if (!this.isGone) this.#source.onReply(this, outcome)
    })
    this.#source.onQueued(this, reply.claim)
  }

  /** Stops waiting. The command may wait for the log much longer, and must not keep its call or stream in memory. A claim stays in the queue. */
  leave(): void {
    this.#source = NO_SOURCE
    this.#stopListening?.()
  }
}
