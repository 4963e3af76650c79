import type { ClaimId, CommandReply } from '../../machine/commands/command.js'
import type { OperationName } from '../../protocol/operations.js'
import type { ReplyListener } from '../../replica/proposals/proposals.js'
import type { Attachments } from '../attachments/attachments.js'
import type { EndAudit } from '../audit-log/audit.js'
import type { Charge } from '../link/charge.js'
import type { FinalReply } from '../messages/operations.js'

export interface RequestSource {
  /**
   * True if the stream or call has ended. The claim keeps its place, and repeating the request at any node
   * finds it.
   */
  readonly isGone: boolean
  /** Called when the request has been applied, and its claim waits in the queue. */
  onQueued(request: PendingRequest, claim: ClaimId): void
  /** Called once, unless the source is gone by then. */
  onReply(request: PendingRequest, reply: FinalReply): void
}

const NO_SOURCE: RequestSource = { isGone: true, onQueued: () => undefined, onReply: () => undefined }

/** A command that awaits its reply, first from the log and then, if it is queued, from the lock's queue. */
export class PendingRequest implements ReplyListener {
  readonly #attachments: Attachments
  #source: RequestSource
  #stopListening: (() => void) | undefined
  claim: ClaimId | undefined
  /** The credit that a request from a stream holds until it is answered or queued. */
  charge: Charge | undefined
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

  /**
   * Stops waiting, and drops the reference to the call or stream, because the command may wait for the log
   * much longer. A queued claim keeps its place.
   */
  leave(): void {
    this.#source = NO_SOURCE
    this.#stopListening?.()
  }
}
