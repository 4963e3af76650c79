import { isDeepStrictEqual } from 'node:util'
import type { Expiry } from '../../machine/entry-events.js'
import type { Intervention } from '../../machine/records/generated.js'
import type { Logger } from '../../platform/log/logger.js'
import { RepeatedWarnings } from '../../platform/log/repeated-warnings.js'
import type { AppliedEntry } from '../../replica/applier.js'
import type { Replica } from '../../replica/replica.js'

const EXPIRED = 'a session expired with claims: its client did not renew it'
/**
 * The limit of logged interventions per second of cluster time. One request can affect thousands of holders,
 * so a client could otherwise fill the disk.
 */
const INTERVENTIONS_MAX = 32

/**
 * Logs expired sessions and interventions, which operators look for after an incident. Every node logs them.
 */
export class AppliedLog {
  readonly #logger: Logger
  readonly #replica: Pick<Replica, 'machine'>
  readonly #expiries = new RepeatedWarnings(() => this.#replica.machine.at)
  #last: Intervention | undefined
  #counted = { second: 0, count: 0 }

  constructor(logger: Logger, replica: Pick<Replica, 'machine'>) {
    this.#logger = logger
    this.#replica = replica
    this.skip()
  }

  /** Marks the interventions applied so far as already logged. */
  skip(): void {
    this.#last = this.#replica.machine.interventions.all.at(-1)
  }

  onApplied({ expiries }: AppliedEntry): void {
    for (const expiry of expiries) this.#logExpiry(expiry)
    this.#logInterventions()
  }

  /** Logs at most one line a minute for each user and label. */
  #logExpiry(expiry: Expiry): void {
    const repeated = this.#expiries.next(JSON.stringify([expiry.user, expiry.label]))
    if (repeated !== undefined) this.#logger.info(repeated === 0 ? expiry : { ...expiry, repeated }, EXPIRED)
  }

  #logInterventions(): void {
    const { all } = this.#replica.machine.interventions
    const last = this.#last
    if (all.at(-1) === last) return
    this.skip()
    // Compare by value, because a peer's snapshot replaces the objects with copies.
    const known = all.findIndex((each) => last !== undefined && isDeepStrictEqual(each, last))
    for (const intervention of all.slice(known + 1)) this.#logIntervention(intervention)
  }

  #logIntervention({ kind, name, token, session, note }: Intervention): void {
    const second = Math.floor(this.#replica.machine.at / 1_000)
    if (second !== this.#counted.second) this.#counted = { second, count: 0 }
    const count = ++this.#counted.count
    if (count <= INTERVENTIONS_MAX)
      this.#logger.info({ intervention: kind, name, token, session, note }, 'somebody intervened in a lock')
    else if (count === INTERVENTIONS_MAX + 1)
      this.#logger.info('further interventions in this second are not logged')
  }
}
