import { assertKnown } from '../../known-options.js'
import type { ClientContext } from '../context.js'
import { type ArrivalOptions, assertSize, untilArrived } from './arrivals.js'
import { Group, type JoinOptions, type Membership } from './group.js'
import { labelOfArrival, type ParticipantOption } from './participants.js'

export interface ArriveOptions extends JoinOptions, ParticipantOption {}

/**
 * Waits until `count` participants have arrived. An arrival counts until it is released or its session ends,
 * so a program that crashes too early must be replaced. Once the count is reached, all current waiters
 * continue, whatever happens afterwards. A later wait counts only the arrivals that remain.
 */
export class CountDown {
  readonly name: string
  readonly count: number
  readonly #context: ClientContext

  /** @throws RefusedError `INVALID` unless `count` is a positive integer */
  constructor(context: ClientContext, name: string, count: number) {
    assertSize('the count', count)
    this.#context = context
    this.name = name
    this.count = count
  }

  /** Adds an arrival, which counts until it is released or lost. */
  async arrive(data = '', options: ArriveOptions = {}): Promise<Membership> {
    assertKnown(options, { label: true, participant: true, signal: true })
    const { signal } = options
    const label = labelOfArrival(options)
    return await new Group(this.#context, this.name).join(data, { label, ...(signal && { signal }) })
  }

  /**
   * Resolves when all have arrived. Rejects with a `LockTimeoutError` after `waitMs`, with the reason of
   * `signal`, or with a `RefusedError` `CONFLICT` if the count may have been reached during a gap in the
   * watch. Otherwise it rejects as `keeper.watch()` does.
   */
  async wait(options: ArrivalOptions = {}): Promise<void> {
    assertKnown(options, { waitMs: true, signal: true })
    await untilArrived(this.#context, this.name, this.count, options)
  }
}
