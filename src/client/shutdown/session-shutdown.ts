import type { Clock } from '../../platform/clock.js'
import { KeeperClosedError } from '../errors.js'
import { beginsAtGrant, type WantedClaim } from '../handles/claim-purpose.js'
import type { HeldClaim } from '../handles/held-claim.js'
import type { Handles } from '../session/handles.js'
import type { SessionReleases } from '../session/releases.js'
import type { SessionRequests } from '../session/requests.js'
import { leavesRecord, SessionClosing } from './session-closing.js'

export interface ClosableSession {
  readonly clock: Clock
  readonly connectTimeoutMs: number
  readonly handles: Handles
  readonly requests: SessionRequests
  readonly releases: SessionReleases
  state(): 'opening' | 'open' | 'over'
  doze(): void
  stopRenewing(): void
  sendClose(): void
  /** Ends the session locally, and leaves it to expire in the cluster. */
  giveUp(error: KeeperClosedError): void
}

/**
 * Each caller gets its own error, because `withLock()` and similar calls change the outcome of an error that
 * their work throws.
 */
const newError = (): KeeperClosedError => new KeeperClosedError()

export class SessionShutdown {
  readonly #session: ClosableSession
  #closing: SessionClosing | undefined

  constructor(session: ClosableSession) {
    this.#session = session
  }

  get closing(): SessionClosing | undefined {
    return this.#closing
  }

  get connectTimeoutMs(): number {
    return this.#session.connectTimeoutMs
  }

  get handles(): readonly HeldClaim[] {
    return this.#session.handles.all
  }

  /** Resolves when the matching requests, by default all, have ended. Returns undefined if there are none. */
  answered(isWanted: Parameters<SessionRequests['answered']>[0] = () => true): Promise<unknown> | undefined {
    return this.#session.requests.answered(isWanted)
  }

  /** Rejects the calls that wait for a grant, except those for which `isAdmitted` is true. */
  refuseClaims(isAdmitted?: (claim: WantedClaim) => boolean): void {
    this.#session.requests.cancelClaims(newError, isAdmitted)
  }

  /** Ends all waits and memberships, and tells every holder to stop. */
  abort(): void {
    const { handles } = this.#session
    handles.checkLimits()
    this.refuseClaims()
    const { all } = handles
    for (const held of all) held.transition('abort', newError())
    for (const held of all) if (held.isMember) void held.releaseWith()
  }

  doze(): void {
    if (this.#session.state() === 'open' && this.#closing === undefined) this.#session.doze()
  }

  /**
   * Closes the session, which frees everything it holds. Resolves when the cluster confirms that, or after
   * two seconds, in which case the session expires. Never rejects.
   */
  close(error: KeeperClosedError): Promise<void> {
    const session = this.#session
    const { handles, requests, releases } = session
    handles.checkLimits()
    for (const held of handles.all) held.beforeCutOff()
    if (session.state() === 'over') return Promise.resolve()
    handles.endAll('close', () => error)
    const { isUncertain } = releases.overdue
    // Cancel the requests for strict `once()` work and scheduled runs. If merely dropped, they could still be
    // granted and count as begun.
    requests.cancelClaims(newError, ({ purpose }) => !beginsAtGrant(purpose))
    requests.failAllButReleases(error)
    if (session.state() === 'opening') {
      session.giveUp(error)
      return Promise.resolve()
    }
    session.stopRenewing()
    this.#closing = new SessionClosing(session.clock, error, {
      send: () => session.sendClose(),
      onTimeout: () => session.giveUp(error),
    })
    if (!isUncertain) this.#closing.sendAfter([releases.cooldowns.settled, requests.answered(leavesRecord)])
    return this.#closing.ended
  }

  /**
   * Stops renewing without freeing anything, so that the session expires as after a crash, and its lock
   * delays apply.
   */
  abandon(): void {
    this.#session.handles.endAll('lose', newError)
    if (this.#session.state() !== 'over') this.#session.giveUp(newError())
  }
}
