import {
  CLAIM_OPTIONS,
  type ClaimOptions,
  type HoldOptions,
  toAcquireRequest,
} from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import type { ClaimInfo } from '../../reading/info.js'
import { type Subscriber, subscribe } from '../../reading/subscribe.js'
import type { ChangeEvent, WatchOptions } from '../../reading/watch.js'
import { RepeatedFailure } from '../../reports/repeated-failure.js'
import { AnySignal } from '../../time/any-signal.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'
import { type LeadOptions, lead } from './lead.js'
import { type Candidate, HeldLeadership, type Leadership } from './leadership.js'

export interface CampaignOptions extends Omit<ClaimOptions, 'data'>, HoldOptions {
  /** If this leader is lost, nobody leads for this long, in ms, so that its work in progress can end. */
  readonly lockDelayMs?: number
}

/** Reports who the leader is from now on. */
export interface LeaderEvent {
  /** Undefined while there is no leader. */
  readonly leader: Candidate | undefined
  /**
   * True if leaders may have been missed since the previous event, because no node was reachable for too
   * long.
   */
  readonly gap: boolean
  /** Pass this as `afterRevision` to resume after this event. */
  readonly revision: number
}

/**
 * An election is a lock whose holder has a value that everybody can read. One candidate leads, and the others
 * wait.
 */
export class Election {
  readonly name: string
  readonly #context: ClientContext

  constructor(context: ClientContext, name: string) {
    this.#context = context
    this.name = name
  }

  /**
   * Resolves when this program leads. Rejects as `keeper.lock()` does, and also when the keeper begins to
   * close. A rejection ends the candidacy.
   */
  campaign(
    value: string,
    options: CampaignOptions & { readonly ifAvailable: true },
  ): Promise<Leadership | null>
  campaign(value: string, options?: CampaignOptions & { readonly ifAvailable?: false }): Promise<Leadership>
  campaign(value: string, options?: CampaignOptions): Promise<Leadership | null>
  async campaign(value: string, options: CampaignOptions = {}): Promise<Leadership | null> {
    assertKnown(options, { ...CLAIM_OPTIONS, lockDelayMs: true, maxHoldMs: true })
    const { lockDelayMs = 0 } = options
    const request = toAcquireRequest(this.name, { ...options, data: value }, { lockDelayMs })
    request.isStandby = true
    request.purpose = 'leadership'
    using over = new AnySignal(options.signal, this.#context.shutdown.finishing)
    return heldOf(await this.#context.acquire(HeldLeadership, request, { ...options, signal: over.signal }))
  }

  /**
   * Campaigns, and calls `work` each time this program becomes the leader. After each loss, it waits for the
   * work to end and campaigns again, through outages of any length.
   *
   * The leadership's signal is aborted when the term ends for any reason, and the work must then end. This
   * program keeps leading after the work has returned, until it resigns. If the work throws, it resigns.
   *
   * Resolves when `signal` is aborted or the keeper is closed, and the work has ended. Rejects with a
   * `RefusedError` `INVALID` for invalid options. Without `onError`, it also rejects if the cluster refuses,
   * or if the work throws while this program leads.
   */
  lead(work: (leadership: Leadership) => unknown, options: LeadOptions = {}): Promise<void> {
    return lead(this.#context, this.name, work, options)
  }

  /** Resolves with the waiting candidates, in the order in which they will lead. */
  async candidates(): Promise<Candidate[]> {
    const candidates: Candidate[] = []
    for await (const claim of this.#context.claims(this.name, 'waiters')) candidates.push(toCandidate(claim))
    return candidates
  }

  /** Resolves with the current leader, if any. */
  async leader(): Promise<Candidate | undefined> {
    for await (const claim of this.#context.claims(this.name, 'holders')) return toCandidate(claim)
    return undefined
  }

  /**
   * Yields the current leader, and then each change of leader, in order. It continues through outages as
   * `keeper.watch()` does, and sets `gap` if leaders may have been missed.
   */
  async *observe(options: WatchOptions = {}): AsyncGenerator<LeaderEvent, void, undefined> {
    /**
     * The leader's token, or 0 if there is no leader. Undefined at first if the watch resumes from
     * `afterRevision`.
     */
    let token: number | undefined
    for await (const event of this.#context.watch(this.name, options)) {
      const { revision } = event
      if (event.kind === 'state') {
        const [holder] = event.state.holders
        const leader = holder && toCandidate(holder)
        token = leader?.token ?? 0
        yield { leader, gap: event.gap, revision }
      } else if (isOfLeader(event)) {
        const isOver = event.kind === 'left'
        if (isOver && token !== undefined && token !== event.claim.token) continue
        token = isOver ? 0 : event.claim.token
        yield { leader: isOver ? undefined : toCandidate(event.claim), gap: false, revision }
      }
    }
  }

  /** Like `observe()`, but with callbacks. Returns a function that unsubscribes. */
  onLeader(subscriber: Subscriber<LeaderEvent>, options: Omit<WatchOptions, 'signal'> = {}): () => void {
    const { onOutage = new RepeatedFailure(this.#context, 'failingWatch', this.name).report } = options
    return subscribe((signal) => this.observe({ ...options, signal }), subscriber, onOutage)
  }
}

/** True if the claim holds the name. Waiters and group members do not lead. */
function isOfLeader({ claim }: ChangeEvent): boolean {
  return claim.token > 0 && claim.mode !== 'member'
}

function toCandidate({ id, data, token, sessionId, sessionLabel, label }: ClaimInfo): Candidate {
  return { id, value: data, token, session: sessionId, label: label === '' ? sessionLabel : label }
}
