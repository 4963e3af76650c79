import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Command } from '../../machine/commands/command.js'
import { LOAD_PER_RENEWAL, renewalLoadOf } from '../../machine/sessions/renewal-load.js'
import { RefusalError } from '../../protocol/refusal.js'
import { SESSION_BUDGET_SETTING } from '../../protocol/request-limits.js'
import { traitsOf } from '../../replica/command-traits/command-traits.js'
import type { ReplyListener } from '../../replica/proposals/proposals.js'
import type { Replica } from '../../replica/replica.js'

/**
 * Users with fewer than `sessions` sessions may exceed the budget by the fraction `part`, so that a heavy
 * user can't lock out an operator.
 */
const SPARE = { sessions: 16, part: 1 / 10 } as const

interface SessionReservation extends ReplyListener, Linked<SessionReservation> {
  release(): void
}

/**
 * Limits the renewals per second of the whole cluster, because after a failover one node may serve them all.
 * Only new sessions and leases are refused. Those that other nodes are still opening are not counted.
 */
export class SessionBudget {
  readonly #replica: Pick<Replica, 'machine'>
  readonly #loadMax: number
  readonly #refusal: RefusalError
  readonly #reservations = new LinkedList<SessionReservation>()
  readonly #reservedByUser = new Map<string, number>()
  #reservedLoad = 0

  constructor(replica: Pick<Replica, 'machine'>, renewalsPerSecondMax: number = Number.POSITIVE_INFINITY) {
    this.#replica = replica
    this.#loadMax = renewalsPerSecondMax * LOAD_PER_RENEWAL
    this.#refusal = new RefusalError(
      'BUSY',
      `the sessions and leases of this cluster would need more than ${renewalsPerSecondMax} renewals per second; close some, use longer TTLs, or raise ${SESSION_BUDGET_SETTING}`,
    )
  }

  /** Reserves budget for a new session or lease. Returns undefined if the command opens neither. */
  reserve(command: Command, listener: ReplyListener): SessionReservation | RefusalError | undefined {
    const { machine } = this.#replica
    const opened = traitsOf(command).opened(command, machine)
    if (opened === undefined) return undefined
    // Release the reservations of clients that have left, because their commands may be dropped without a
    // reply.
    while (this.#reservations.oldest?.isGone) this.#reservations.oldest.release()
    const { sessions } = machine
    const { user } = opened
    const count = (sessions.usages.get(user)?.sessions ?? 0) + (this.#reservedByUser.get(user) ?? 0)
    const loadMax = this.#loadMax * (count < SPARE.sessions ? 1 + SPARE.part : 1)
    const load = renewalLoadOf(opened)
    if (sessions.renewalLoad + this.#reservedLoad + load > loadMax) return this.#refusal
    return this.#add(user, load, listener)
  }

  #add(user: string, load: number, listener: ReplyListener): SessionReservation {
    const reservation: SessionReservation = {
      previous: undefined,
      next: undefined,
      get isGone() {
        return listener.isGone
      },
      onReply: (reply) => {
        reservation.release()
        listener.onReply(reply)
      },
      release: () => {
        if (!this.#reservations.has(reservation)) return
        this.#reservations.remove(reservation)
        this.#count(user, load, -1)
      },
    }
    this.#reservations.append(reservation)
    this.#count(user, load, 1)
    return reservation
  }

  #count(user: string, load: number, sign: 1 | -1): void {
    this.#reservedLoad += sign * load
    const count = (this.#reservedByUser.get(user) ?? 0) + sign
    if (count === 0) this.#reservedByUser.delete(user)
    else this.#reservedByUser.set(user, count)
  }
}
