import type { AcquireRequest, AcquireResponse } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError } from '../../errors.js'
import type { HandleSession } from '../../handles/held-claim.js'
import { UNNUMBERED } from '../../handles/operations.js'
import type { Lock } from '../locks/lock.js'
import { WorkClaim } from '../once/work-claim.js'

/** The handle of a scheduled run, which holds its name as an exclusive lock. */
export class RunClaim extends WorkClaim implements Lock {
  /** The cron time that this run is for, in ms since 1970. */
  readonly dueMs: number | undefined

  constructor(session: HandleSession, request: AcquireRequest, response: AcquireResponse) {
    super(session, request, response)
    this.dueMs = response.dueMs || undefined
  }

  async downgrade(): Promise<void> {
    this.assertHeld()
    await this.session.perform({ $case: 'downgrade', value: { ...UNNUMBERED, token: this.token } })
  }

  upgrade(): Promise<never> {
    return Promise.reject(new RefusedError('INVALID', 'the lock of a scheduled run cannot be upgraded'))
  }

  export(): Promise<never> {
    return Promise.reject(new RefusedError('INVALID', 'the lock of a scheduled run cannot be exported'))
  }
}
