import { assertKnown } from '../../known-options.js'
import type { ClientContext } from '../context.js'
import { type ArrivalOptions, assertSize, untilArrived } from './arrivals.js'
import { Group, type JoinOptions, type Membership } from './group.js'
import { labelOfArrival, type ParticipantOption } from './participants.js'

export interface ArriveOptions extends JoinOptions, ParticipantOption {}

/**
 * Waits until `count` have arrived. An arrival counts until it is released or its session ends: if a program crashes before the count is
 * complete, another must arrive in its place. Everybody who waits at a moment at which the count is complete continues, whatever happens
 * afterwards. A wait that begins later counts the arrivals that are still there.
 */
export class CountDown {
  readonly name: string
  readonly count: number
  readonly #context: ClientContext

  /** @throws RefusedError `INVALID` unless `count` is a whole number from 1 on */
  constructor(context: ClientContext, name: string, count: number) {
    assertSize('the count', count)
    this.#context = context
    this.name = name
    this.count = count
  }

  /** Counts from now on, until it is released or lost. */
  async arrive(data = '', options: ArriveOptions = {}): Promise<Membership> {
    assertKnown(options, { label: true, participant: true, signal: true })
    const { signal } = options
    const label = labelOfArrival(options)
    return await new Group(this.#context, this.name).join(data, { label, ...(signal && { signal }) })
  }

  /**
   * Resolves when all have arrived. Rejects with a `LockTimeoutError` after `waitMs`; with the reason of `signal`; with a
   * `RefusedError` `CONFLICT` if changes were missed, among which that moment may have been; otherwise as `keeper.watch()` does.
   */
  async wait(options: ArrivalOptions = {}): Promise<void> {
    assertKnown(options, { waitMs: true, signal: true })
    await untilArrived(this.#context, this.name, this.count, options)
  }
}
