import type { Clock } from '../../platform/clock.js'
import { KeeperClosedError } from '../errors.js'
import type { LastRequests } from '../ports.js'
import type { WantedClaim } from '../primitives/claim-purpose.js'
import type { HeldClaim } from '../primitives/held.js'
import type { Handles } from '../session/handles.js'
import type { SessionReleases } from '../session/releases.js'
import type { SessionRequests } from '../session/requests.js'
import { leavesRecord, SessionClosing } from './session-closing.js'

/** What the shutdown of a session needs of it. */
export interface ClosableSession {
  readonly clock: Clock
  readonly handles: Handles
  readonly requests: SessionRequests
  readonly releases: SessionReleases
  state(): 'opening' | 'open' | 'over'
  stopRenewing(): void
  sendClose(): void
  /** Ends the session here without a confirmation. The cluster lets it expire. */
  giveUp(error: KeeperClosedError): void
  /** Says how another thread can resume and close it. */
  handOver(): Omit<LastRequests, 'releases'>
}

/** Callers share no error, because a wrapper changes the outcome of the error that its work throws. */
const newError = (): KeeperClosedError => new KeeperClosedError()

/** What the phases of a shutdown do to the keeper's session. */
export class SessionShutdown {
  readonly #session: ClosableSession
  /** The handles that are aborted, but whose claims the cluster still has. */
  #kept: readonly HeldClaim[] = []
  #closing: SessionClosing | undefined

  constructor(session: ClosableSession) {
    this.#session = session
  }

  /** Is defined from `close()` on, if the cluster knows the session. */
  get closing(): SessionClosing | undefined {
    return this.#closing
  }

  get handles(): readonly HeldClaim[] {
    return this.#session.handles.all
  }

  /** Resolves when the calls in progress have their replies. Returns undefined if there are none. */
  answered(): Promise<unknown> | undefined {
    return this.#session.requests.answered((_, isAwaited) => isAwaited)
  }

  /** Resolves when the outcomes of work have their replies. Returns undefined if there are none. */
  recorded(): Promise<unknown> | undefined {
    return this.#session.requests.answered(({ $case }) => $case === 'finish')
  }

  /** Rejects the calls that wait for a grant, except those that are admitted. */
  refuseClaims(isAdmitted?: (claim: WantedClaim) => boolean): void {
    this.#session.requests.cancelClaims(newError, isAdmitted)
  }

  /** Ends all waits, and aborts all handles and returns them. The cluster keeps their claims until they are released or cut off. */
  keepClaims(): readonly HeldClaim[] {
    const { handles } = this.#session
    handles.checkLimits()
    this.refuseClaims()
    this.#kept = [...this.#kept, ...handles.all]
    return handles.endAll('abort', newError)
  }

  /**
   * Ends the session and everything it holds. Resolves when the cluster has confirmed that, or after two seconds: the session then
   * expires after its TTL. Never rejects.
   */
  close(error: KeeperClosedError): Promise<void> {
    const session = this.#session
    const { handles, requests, releases } = session
    handles.checkLimits()
    for (const held of [...this.#kept, ...handles.all]) held.beforeCutOff('close')
    for (const held of this.#kept) held.transition('close')
    if (session.state() === 'over') return Promise.resolve()
    handles.endAll('close', () => error)
    const { isUncertain } = releases.overdue
    // A request for a strict key that is merely dropped could begin its work in the cluster.
    requests.cancelClaims(newError, ({ purpose }) => purpose !== 'strictKey')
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

  /** For a process that exits in any phase of the shutdown. */
  lastRequests(): LastRequests | 'is over' | 'must expire' {
    const session = this.#session
    const { overdue, cooldowns } = session.releases
    if (session.state() !== 'open') return 'is over'
    if (this.#closing === undefined) this.keepClaims()
    if (overdue.isUncertain || cooldowns.isKeeping) return 'must expire'
    if (this.#closing === undefined) for (const held of this.#kept) held.beforeCutOff('exit')
    return { ...session.handOver(), releases: session.requests.releases() }
  }
}
