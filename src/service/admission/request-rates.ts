import type { Clock } from '../../platform/clock.js'
import { purposeOf } from '../../protocol/call-purpose.js'
import type { SwapRequest } from '../../protocol/key-calls.js'
import type { AnyMethod } from '../../protocol/methods.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ClientIdentity } from '../access/client-identity.js'
import type { ServiceContext } from '../service-context.js'

const SECOND_MS = 1_000
/** Limits the requests per second of each user on this node. */
export class RequestRates {
  readonly #context: Pick<ServiceContext, 'replica'> & { readonly clock: Pick<Clock, 'nowMs'> }
  readonly #countByUser = new Map<string, number>()
  #sinceMs = 0
  refused = 0

  constructor(context: Pick<ServiceContext, 'clock' | 'replica'>) {
    this.#context = context
  }

  /**
   * Counts the request, or returns `BUSY` if it exceeds the user's quota. A swap that combines several
   * `requests` does not add to `refused`, because they are then retried one by one.
   */
  refusalOf(name: AnyMethod, principal: ClientIdentity, request?: object): RefusalError | undefined {
    const { policy, rules } = this.#context.replica.machine.access
    if (!policy.isEnabled || purposeOf(name, request) === 'keeps') return undefined
    const { requestsPerSecond: max } = rules.quotaOf(principal)
    if (max === 0) return undefined
    const nowMs = this.#context.clock.nowMs()
    if (nowMs - this.#sinceMs >= SECOND_MS) {
      this.#sinceMs = nowMs
      this.#countByUser.clear()
    }
    const { requests = 1 } = name === 'swap' ? (request as SwapRequest) : {}
    const count = (this.#countByUser.get(principal.name) ?? 0) + requests
    if (count <= max) {
      this.#countByUser.set(principal.name, count)
      return undefined
    }
    if (requests === 1) this.refused++
    return new RefusalError(
      'BUSY',
      `at most ${max} requests of this user per second on one node; repeat it later`,
    )
  }
}
