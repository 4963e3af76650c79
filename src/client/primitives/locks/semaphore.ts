import {
  type AcquireRequest,
  type AcquireResponse,
  ClaimMode,
} from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import {
  CLAIM_OPTIONS,
  type ClaimOptions,
  type ScopeOptions,
  toAcquireRequest,
} from '../../handles/claim-options.js'
import type { Held } from '../../handles/held.js'
import { type HandleSession, HeldClaim } from '../../handles/held-claim.js'
import { assertKnown } from '../../known-options.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'

export interface SemaphoreOptions {
  /** The number of permits, the same for all users of the name. Another number is refused with `CONFLICT`, until `keeper.resize()` overrides all. */
  readonly capacity: number
}

export interface PermitOptions extends ClaimOptions, ScopeOptions {
  /** How many to take, all or none; 1 by default. */
  readonly permits?: number
}

const PERMIT_OPTIONS = {
  ...CLAIM_OPTIONS,
  data: true,
  permits: true,
  waitForRelease: true,
  maxHoldMs: true,
} as const

/** Permits that were granted to this program. */
export interface Permits extends Held {
  /**
   * The numbers of these permits: from 0 to capacity - 1, the lowest that were free. No other holder has the same number at the
   * same time: it can stand for a shard, a port, a licence.
   */
  readonly permitNumbers: readonly number[]
}

/** As many holders at a time as there are permits, in order of arrival: a claim on many permits is not passed by claims on few. */
export class Semaphore {
  readonly name: string
  readonly capacity: number
  readonly #context: ClientContext

  constructor(context: ClientContext, name: string, options: SemaphoreOptions) {
    assertKnown(options, { capacity: true })
    this.#context = context
    this.name = name
    this.capacity = options.capacity
  }

  /** Waits for permits. Rejects as `keeper.lock()` does; no claim is then left behind. */
  acquire(options: PermitOptions & { readonly ifAvailable: true }): Promise<Permits | null>
  acquire(options?: PermitOptions & { readonly ifAvailable?: false }): Promise<Permits>
  acquire(options?: PermitOptions): Promise<Permits | null>
  async acquire(options: PermitOptions = {}): Promise<Permits | null> {
    assertKnown(options, PERMIT_OPTIONS)
    const { permits = 1 } = options
    const kind = { mode: ClaimMode.PERMITS, permits, capacity: this.capacity }
    const request = toAcquireRequest(this.name, options, kind)
    return heldOf(await this.#context.acquire(HeldPermits, request, options))
  }
}

class HeldPermits extends HeldClaim implements Permits {
  readonly permitNumbers: readonly number[]

  constructor(session: HandleSession, request: AcquireRequest, response: AcquireResponse) {
    super(session, request, response)
    this.permitNumbers = response.permitNumbers
  }
}
