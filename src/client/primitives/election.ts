import { assertKnown } from '../known-options.js'
import type { ClaimInfo } from '../reading/info.js'
import { type Subscriber, subscribe } from '../reading/subscribe.js'
import type { ChangeEvent, WatchOptions } from '../reading/watch.js'
import type { ClientContext } from '../session/context.js'
import { heldOf } from './acquire.js'
import { CLAIM_OPTIONS, type ClaimOptions, toAcquireRequest } from './claim-options.js'
import { type Held, HeldClaim, type ReleaseOutcome } from './held.js'

export interface CampaignOptions extends Omit<ClaimOptions, 'data'> {
  /** If this leader is lost, nobody leads for this long, in ms: time for its work in progress to end. */
  readonly lockDelayMs?: number
}

/** A candidate that leads, or waits to. */
export interface Candidate {
  /** To hand over to it. Orders candidates by arrival. */
  readonly id: number
  /** The value it campaigned with, or has proclaimed since. */
  readonly value: string
  /** Its fencing token if it leads; otherwise 0. */
  readonly token: number
  readonly session: number
  readonly label: string
}

/** The leader from now on. */
export interface LeaderEvent {
  /** Undefined while there is none. */
  readonly leader: Candidate | undefined
  /** Leaders between the event before and this one may have been missed: no node was reached for too long. */
  readonly gap: boolean
  /** To continue after this event. */
  readonly revision: number
}

/** Held by the leader. `release()` and `resign()` are the same. */
export interface Leadership extends Held {
  /** By the clock at this moment: false before anyone else can lead, unless leadership was taken by force. Check it before a write that matters. */
  readonly isLeader: boolean
  /** Replaces the value that others can see. */
  proclaim(value: string): Promise<void>
  /** The first of the other candidates leads next. */
  resign(): Promise<ReleaseOutcome>
  /**
   * Makes this candidate the next leader, whatever its place. Rejects with a `RefusedError` `INVALID` if it is not a candidate any more;
   * this program then still leads.
   */
  handOver(to: Candidate | number): Promise<ReleaseOutcome>
}

/** One candidate leads, the others wait: a lock whose holder has a value that everybody can read. */
export class Election {
  readonly name: string
  readonly #context: ClientContext

  constructor(context: ClientContext, name: string) {
    this.#context = context
    this.name = name
  }

  /** Resolves when this program leads. Rejects as `keeper.lock()` does; it is then not a candidate. */
  campaign(
    value: string,
    options: CampaignOptions & { readonly ifAvailable: true },
  ): Promise<Leadership | null>
  campaign(value: string, options?: CampaignOptions & { readonly ifAvailable?: false }): Promise<Leadership>
  campaign(value: string, options?: CampaignOptions): Promise<Leadership | null>
  async campaign(value: string, options: CampaignOptions = {}): Promise<Leadership | null> {
    assertKnown(options, { ...CLAIM_OPTIONS, lockDelayMs: true })
    const { lockDelayMs = 0 } = options
    const request = toAcquireRequest(this.name, { ...options, data: value }, { lockDelayMs })
    return heldOf(await this.#context.acquire(HeldLeadership, request, options))
  }

  /** The candidates that wait to lead, the next one first. */
  async candidates(): Promise<Candidate[]> {
    const candidates: Candidate[] = []
    for await (const claim of this.#context.claims(this.name, 'waiters')) candidates.push(toCandidate(claim))
    return candidates
  }

  /** The leader now, if there is one. */
  async leader(): Promise<Candidate | undefined> {
    for await (const claim of this.#context.claims(this.name, 'holders')) return toCandidate(claim)
    return undefined
  }

  /**
   * The leader, and then every other one, in order, until the loop is left; `undefined` while there is none. When a node fails, it
   * continues at another one, and sets `gap` if leaders may have been missed.
   */
  async *observe(options: WatchOptions = {}): AsyncGenerator<LeaderEvent, void, undefined> {
    /** Of the leader; undefined as long as only the caller knows who led at `afterRevision`. */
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

  /** The same with a callback. Returns a function that ends it. */
  onLeader(subscriber: Subscriber<LeaderEvent>, options: Omit<WatchOptions, 'signal'> = {}): () => void {
    return subscribe((signal) => this.observe({ ...options, signal }), subscriber)
  }
}

class HeldLeadership extends HeldClaim implements Leadership {
  get isLeader(): boolean {
    return this.isHeld
  }

  async proclaim(value: string): Promise<void> {
    await this.update(value)
  }

  resign(): Promise<ReleaseOutcome> {
    return this.release()
  }

  handOver(to: Candidate | number): Promise<ReleaseOutcome> {
    const successor = typeof to === 'number' ? to : to.id
    return this.releaseWith({ successor })
  }
}

/** Whether the claim holds the name. Those that wait, and members, do not lead. */
function isOfLeader({ claim }: ChangeEvent): boolean {
  return claim.token > 0 && claim.mode !== 'member'
}

function toCandidate({ id, data, token, sessionId, sessionLabel, label }: ClaimInfo): Candidate {
  return { id, value: data, token, session: sessionId, label: label === '' ? sessionLabel : label }
}
