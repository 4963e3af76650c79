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
  /**
   * The number of permits. All users of the name must give the same number, or are refused with `CONFLICT`.
   * `keeper.resize()` overrides it for everybody.
   */
  readonly capacity: number
}

export interface PermitOptions extends ClaimOptions, ScopeOptions {
  /** How many permits to take, all or none; 1 by default. */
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
   * The numbers of these permits: the lowest that were free, from 0 to capacity - 1. No two holders have the
   * same number at once, so a number can stand for a shard or a port.
   */
  readonly permitNumbers: readonly number[]
}

/**
 * Grants a limited number of permits, by priority and then in order of arrival. Small claims do not overtake
 * a large one.
 */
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
