import { releaseQuietly } from '../../handles/held-claim.js'
import { assertKnown } from '../../known-options.js'
import { AnySignal } from '../../time/any-signal.js'
import type { ClientContext } from '../context.js'
import { type ArrivalOptions, assertSize, untilArrived } from './arrivals.js'
import { Group, type Membership } from './group.js'
import { labelOfArrival, type ParticipantOption } from './participants.js'

export interface EnterOptions extends ArrivalOptions, ParticipantOption {
  /** Identifies this client to operators. */
  readonly label?: string
}

/**
 * Nobody passes until `size` participants have entered. A participant that crashes while waiting counts until
 * its session expires, and must then be replaced. A participant that has passed counts until it leaves or is
 * lost, so later arrivals may pass at once. Use a different name for each round.
 */
export class Barrier {
  readonly name: string
  readonly size: number
  readonly #context: ClientContext

  /** @throws RefusedError `INVALID` unless `size` is a positive integer */
  constructor(context: ClientContext, name: string, size: number) {
    assertSize('the size', size)
    this.#context = context
    this.name = name
    this.size = size
  }

  /**
   * Enters, and resolves when all participants have entered. Leave the returned membership afterwards.
   * Rejects as `CountDown.wait()` does, or with a `LockLostError` if the membership is lost. After a
   * rejection, this program is not a participant.
   */
  async enter(data = '', options: EnterOptions = {}): Promise<Membership> {
    assertKnown(options, { label: true, participant: true, waitMs: true, signal: true })
    const { signal } = options
    const label = labelOfArrival(options)
    const lost = new AbortController()
    using any = new AnySignal(lost.signal, signal)
    const over = any.signal
    let membership: Membership | undefined
    const join = async (): Promise<void> => {
      const joined = await new Group(this.#context, this.name).join(data, { label, signal: over })
      joined.signal.addEventListener('abort', () => lost.abort(joined.signal.reason))
      membership = joined
    }
    try {
      await untilArrived(this.#context, this.name, this.size, { ...options, signal: over }, join)
      membership!.assertHeld()
      return membership!
    } catch (error) {
      await releaseQuietly(membership)
      throw error
    }
  }
}
