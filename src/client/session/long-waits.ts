import { messageOf } from '../../platform/error-message.js'
import { ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { plainText, quote, RefusedError } from '../errors.js'
import type { ScopedRequest } from '../handles/claim-options.js'
import type { HandleSession } from '../handles/held-claim.js'
import type { NameInfo } from '../reading/info.js'
import { roughly, troubleReport } from '../reports/report.js'
import { Cadence } from '../time/cadence.js'
import type { Handles } from './handles.js'
import type { QueuedClaim } from './requests.js'

const UNREADABLE = 'this client may not read the name'
const NO_REASON = 'the node gives no reason'

/** The reporting state of a name for which a claim has waited longer than a TTL. */
interface ReportedName {
  readonly cadence: Cadence
  hasWarned: boolean
  mayRead: boolean
}

/**
 * Reports why claims have waited for longer than the session's TTL. The session calls `check` after each
 * renewal, so a wait needs no timer.
 */
export class LongWaits {
  readonly #session: HandleSession
  readonly #handles: Handles
  readonly #waits: () => Iterable<QueuedClaim>
  #names = new Map<string, ReportedName>()
  #isReading = false

  constructor(session: HandleSession, handles: Handles, waits: () => Iterable<QueuedClaim>) {
    this.#session = session
    this.#handles = handles
    this.#waits = waits
  }

  check(): void {
    if (this.#isReading) return
    const { clock, ttlMs } = this.#session
    const nowMs = clock.nowMs()
    const names = new Map<string, ReportedName>()
    const due = new Map<string, QueuedClaim>()
    for (const wait of this.#waits()) {
      if (nowMs - wait.sinceMs < ttlMs) break
      // An offer to run a scheduled job is expected to wait, and the cluster reports any delay itself.
      if (wait.claim.mode === ClaimMode.SCHEDULE && wait.refusal === undefined) continue
      for (const name of wait.claim.names) {
        if (names.has(name)) continue
        const reported = this.#names.get(name) ?? {
          cadence: new Cadence(ttlMs),
          mayRead: true,
          hasWarned: false,
        }
        names.set(name, reported)
        if (reported.cadence.isDue(nowMs)) due.set(name, wait)
      }
    }
    this.#names = names
    if (due.size > 0) void this.#reportAll(due)
  }

  /** Reads one name at a time, so that many waits do not cause a burst of reads. */
  async #reportAll(due: ReadonlyMap<string, QueuedClaim>): Promise<void> {
    this.#isReading = true
    const ownHolds = this.#handles.grantTimes(due)
    for (const [name, wait] of due) {
      if (!wait.isWaiting()) continue
      const state = wait.refusal === undefined ? await this.#read(name) : noReply(wait.refusal)
      if (wait.isWaiting()) this.#report(name, wait, state, ownHolds.get(name))
    }
    this.#isReading = false
  }

  /** Resolves with the state of the name, or with a message that says why it cannot be read. */
  async #read(name: string): Promise<NameInfo | string> {
    const reported = this.#names.get(name)!
    try {
      return reported.mayRead ? await this.#session.keeper.get(name, this.#session.id) : UNREADABLE
    } catch (error) {
      reported.mayRead = !(error instanceof RefusedError && error.code === 'PERMISSION_DENIED')
      return reported.mayRead ? noReply(error) : UNREADABLE
    }
  }

  #report(
    name: string,
    wait: QueuedClaim,
    state: NameInfo | string,
    ownGrantMs = Number.POSITIVE_INFINITY,
  ): void {
    const { clock, id, keeper } = this.#session
    const claim: ScopedRequest = wait.claim
    const reported = this.#names.get(name)!
    const info = typeof state === 'string' ? undefined : state
    const reason = info?.waitReason
    // The claim waits for another of its names, which gets its own report.
    if (reason !== undefined && reason.name !== name) return
    const leader = info?.holders[0]?.sessionId ?? id
    if (claim.isStandby && (state === UNREADABLE || (leader !== id && info?.suspension === undefined))) return
    // Waiting for the session's own permits is normal, and an upgrade does not wait for its own hold.
    const mayWaitForOwn = claim.mode !== ClaimMode.PERMITS && claim.upgradeToken === 0
    const isSelfWait = mayWaitForOwn && ownGrantMs <= wait.sinceMs && (reason?.waitsForOwnHold ?? true)
    const nowMs = clock.nowMs()
    const own = isSelfWait ? `held by this same program for ${roughly(nowMs - ownGrantMs)}, and ` : ''
    const cause = reason?.text ?? own + (typeof state === 'string' ? state : NO_REASON)
    const topic = isSelfWait && !reported.hasWarned ? 'selfWait' : 'longWait'
    reported.hasWarned ||= isSelfWait
    keeper.report(
      troubleReport(
        topic,
        [name],
        `still waiting for ${quote([name])} after ${roughly(nowMs - wait.sinceMs)}: ${cause}`,
      ),
    )
  }
}

function noReply(error: unknown): string {
  return `the cluster does not reply: ${plainText(messageOf(error))}`
}
