import type { Clock } from '../../platform/clock.js'
import type { AcquireRequest, ClientHello, FinishRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../protocol/operations.js'
import type { HandleClass, HeldClaim } from '../handles/held-claim.js'
import type { WaitOptions } from '../handles/wait-options.js'
import type { ClaimInfo, NameInfo } from '../reading/info.js'
import type { ClaimList } from '../reading/reads.js'
import type { WatchEvent, WatchOptions } from '../reading/watch.js'
import type { TroubleReport } from '../reports/report.js'
import type { Escrow } from '../session/escrow.js'
import type { Shutdown } from '../shutdown/shutdown.js'
import type { AcquireOutcome } from './acquire.js'

/** What a keeper offers to the primitives that are built on it. */
export interface ClientContext {
  readonly clock: Clock
  readonly shutdown: Pick<Shutdown, 'finishing' | 'closed' | 'admits' | 'onStrictWorkFailed'>
  readonly connectTimeoutMs: number
  readonly ttlMs: number
  readonly random: () => number
  /** Like `random`, but for keys. See `Ports.secret`. */
  readonly secret: () => number
  /** Acquires in the keeper's session, or in a new session if that one is lost. @throws KeeperClosedError */
  acquire<H extends HeldClaim>(
    Handle: HandleClass<H>,
    request: AcquireRequest,
    waiting: Omit<WaitOptions, 'waitMs'>,
  ): Promise<AcquireOutcome<H>>
  /**
   * Performs any operation except acquire and release. Resolves with the number of affected claims. @throws
   * KeeperClosedError
   */
  perform(operation: Operation): Promise<number>
  /**
   * Sends the outcome of work once `after` has resolved, even while the keeper is closing. Resolves with
   * whether it was recorded. Rejects as `perform` does.
   */
  finish(request: FinishRequest, after?: Promise<unknown>): Promise<boolean>
  /** Opens or resumes an escrow session. @throws KeeperClosedError */
  escrow(hello: ClientHello): Escrow
  report(report: TroubleReport): void
  get(name: string): Promise<NameInfo>
  claims(name: string, list: ClaimList): AsyncGenerator<ClaimInfo, void, undefined>
  watch(name: string, options: WatchOptions): AsyncGenerator<WatchEvent, void, undefined>
}
