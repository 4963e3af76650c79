import type { NumberedReply, NumberedRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../protocol/operations.js'

const KEEP_ALIVE: Operation = { $case: 'keepAlive', value: { session: undefined } }
const CLOSE: Operation = { $case: 'closeSession', value: { session: undefined } }

/** Numbers the requests of slot 0, which is reserved for renewing and closing the session. */
export class OwnRequests {
  #seq = 0
  #awaitedSeq = 0
  #overlapping: { readonly seq: number; readonly sentMs: number } | undefined

  renewal(): NumberedRequest {
    return this.#awaited(KEEP_ALIVE)
  }

  /** Returns an extra renewal. The previous renewal remains the awaited request. */
  overlappingRenewal(sentMs: number): NumberedRequest {
    this.#overlapping = { seq: ++this.#seq, sentMs }
    return { slot: 0, seq: this.#seq, operation: KEEP_ALIVE }
  }

  close(): NumberedRequest {
    return this.#awaited(CLOSE)
  }

  isAwaited({ seq }: NumberedReply): boolean {
    return seq === this.#awaitedSeq
  }

  /** Returns the send time of the overlapping renewal, if this reply acknowledges it. */
  overlapAcknowledgedBy({ seq, result }: NumberedReply): number | undefined {
    return seq === this.#overlapping?.seq && result?.$case === 'keepAlive'
      ? this.#overlapping.sentMs
      : undefined
  }

  #awaited(operation: Operation): NumberedRequest {
    this.#awaitedSeq = ++this.#seq
    return { slot: 0, seq: this.#seq, operation }
  }
}
