/**
 * The state of Redis and etcd keys, without leftovers. A raw key takes a whole name, which must be free. A
 * queue key waits among the other claims on its name.
 */

import { isDue } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { Token } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import type { Claim, LinkedClaims, Queue, QueuePlace } from '../names/queues.js'
import type { KeyFields } from '../records/generated.js'
import { lifetimeOf, type SessionLifetime } from '../sessions/renewals.js'
import { SEEN } from './steps.js'

const PASSED_MAX = 128

export interface KeyView extends KeyFields, SessionLifetime {
  readonly data: string
  /** Undefined while the key waits. */
  readonly token: Token | undefined
  readonly user: string
  /** The id of the key's lease, or '' if it has none. */
  readonly lease: string
}

export interface QueueKeyRange {
  readonly isNewestFirst: boolean
  /** The greatest create revision to include. */
  readonly createRevisionMax: number
  readonly limit: number
}

export interface QueueView {
  readonly keys: readonly KeyView[]
  readonly hasMore: boolean
  /** The number of all queue keys on the name, including leftovers. */
  readonly count: number
  readonly isFree: boolean
  readonly isHeldByOldest: boolean
  readonly holder: Pick<Claim, 'data' | 'keyed'> | undefined
}

export class KeyViews {
  readonly #state: ClaimLifecycle

  constructor(state: ClaimLifecycle) {
    this.#state = state
  }

  /** Returns the claim of a key, even if the claim has ended. */
  claimOf(name: string, key: string): Claim | undefined {
    const { queues, queueKeys } = this.#state.claims
    if (key !== '') return queueKeys.get(name, key)
    const holder = queues.get(name)?.granted.first?.claim
    return holder?.keyed?.key === '' ? holder : undefined
  }

  /** Returns the value that `KeyStep.seen` is compared with. */
  modRevisionOf(name: string, key: string): number {
    const claim = this.claimOf(name, key)
    if (claim !== undefined && !this.#state.hasEnded(claim)) return claim.keyed!.modRevision
    return key !== '' || this.#isFree(this.#state.claims.queues.get(name)) ? SEEN.absent : SEEN.taken
  }

  get(name: string, key: string): KeyView | undefined {
    const claim = this.claimOf(name, key)
    return claim === undefined || this.#state.hasEnded(claim) ? undefined : this.#view(claim)
  }

  queue(name: string, { isNewestFirst, createRevisionMax, limit }: QueueKeyRange): QueueView {
    const queue = this.#state.claims.queues.get(name)
    const first = isNewestFirst ? newestUpTo(queue?.keys, createRevisionMax) : queue?.keys?.first
    const keys: KeyView[] = []
    let hasMore = false
    for (const claim of this.#live(first, isNewestFirst)) {
      if (claim.keyed!.createRevision > createRevisionMax) break
      hasMore = keys.length === limit
      if (hasMore) break
      keys.push(this.#view(claim))
    }
    const [oldest] = this.#live(queue?.keys?.first, false)
    const [holder] = this.#live(queue?.granted.first, false)
    const isHeldByOldest = oldest?.token !== undefined
    return {
      keys,
      hasMore,
      count: queue?.keys?.count ?? 0,
      isFree: this.#isFree(queue),
      isHeldByOldest,
      holder,
    }
  }

  /**
   * True if `isVisible` accepts one of the live keys that `LeasedKeys.below` yields. Also true if the search
   * gives up after `PASSED_MAX` keys.
   */
  hasLeasedKeyBelow(name: string, rest: string, isVisible: (name: string, key: string) => boolean): boolean {
    let passed = 0
    for (const claim of this.#state.claims.leasedKeys.below(name, rest)) {
      if (!this.#state.hasEnded(claim) && isVisible(claim.names[0]!, claim.keyed!.key)) return true
      if (++passed > PASSED_MAX) return true
    }
    return false
  }

  ofSession(id: number, limit: number): { readonly name: string; readonly key: string }[] {
    const keys = []
    for (const claim of this.#state.sessions.get(id)?.claims ?? []) {
      if (keys.length === limit) break
      if (!this.#state.hasEnded(claim)) keys.push({ name: claim.names[0]!, key: claim.keyed!.key })
    }
    return keys
  }

  /**
   * True if the name has no live holder or waiter, and no cooldown, suspension or stored result. A name with
   * very many leftovers counts as taken.
   */
  #isFree(queue: Queue | undefined): boolean {
    if (queue === undefined) return true
    const { at, mayHaveLeftovers } = this.#state
    const { granted, waiting, cooldown, suspension, storedResult } = queue
    if (granted.count + waiting.count > (mayHaveLeftovers ? LIMITS.leftoversOfFreeNameMax : 0)) return false
    if ([cooldown, suspension, storedResult].some((each) => each !== undefined && !isDue(each, at)))
      return false
    return [...granted, ...waiting].every((claim) => this.#state.hasEnded(claim))
  }

  *#live(first: QueuePlace | undefined, isBackwards: boolean): Generator<Claim, void> {
    for (let place = first; place !== undefined; place = isBackwards ? place.previous : place.next)
      if (!this.#state.hasEnded(place.claim)) yield place.claim
  }

  #view({ keyed, data, token, session }: Claim): KeyView {
    const owner = this.#state.sessions.get(session)!
    const { principal, lease } = owner
    const { key, createRevision, modRevision, version, isBinary } = keyed!
    const user = principal.name
    return {
      key,
      createRevision,
      modRevision,
      version,
      isBinary,
      data,
      token,
      user,
      lease,
      ...lifetimeOf(owner),
    }
  }
}

/**
 * Returns the newest key created at or before `revision`. It searches from both ends, because an etcd client
 * looks up its predecessor when it joins the queue, and again near the front.
 */
function newestUpTo(keys: LinkedClaims | undefined, revision: number): QueuePlace | undefined {
  const isWithin = ({ claim }: QueuePlace): boolean => claim.keyed!.createRevision <= revision
  let [front, back] = [keys?.first, keys?.last]
  while (front !== undefined && back !== undefined) {
    if (isWithin(back)) return back
    if (!isWithin(front)) return front.previous
    ;[front, back] = [front.next, back.previous]
  }
  return undefined
}
