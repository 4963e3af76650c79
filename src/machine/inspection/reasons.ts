/** Why a claim waits, and whether the outcome of a key is unknown. The answers come from the rules that decide both, and change nothing. */
import { KEY_SUFFIXES, MARKERS } from '../../protocol/schema/work-keys.js'
import { isDue } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { isCompatible } from '../claims/grant-rule.js'
import type { SessionId } from '../commands/command.js'
import { type Claim, isBefore, type Queue } from '../names/queues.js'
import { type KeyRecord, recordOf } from '../once/key-record.js'

/** What keeps a claim out of one of its names. Times are cluster times. */
export type Obstacle = { readonly name: string } & (
  | { readonly kind: 'suspension'; readonly until: number | undefined; readonly note: string }
  | { readonly kind: 'cooldown'; readonly until: number }
  | { readonly kind: 'holder'; readonly by: Blocker; readonly others: number }
  | { readonly kind: 'waiter'; readonly by: Blocker }
)

export type Blocker = Readonly<Pick<Claim, 'session' | 'since'>>

export interface ExplainedWait {
  /** The session that has asked, if one has. */
  readonly asker: SessionId | undefined
  /** This has the obstacle in the name that was asked for, or else those in the other names of the claim. It is never empty. */
  readonly obstacles: readonly Obstacle[]
  /** Set if the claim cannot be granted before its own session releases this hold of the name. */
  readonly ownHold: Blocker | undefined
}

/** A key has one name with a description for each attempt of a client of 0.9.0. */
const DESCRIPTIONS_MAX = 100

export class Reasons {
  readonly #lifecycle: ClaimLifecycle

  constructor(lifecycle: ClaimLifecycle) {
    this.#lifecycle = lifecycle
  }

  /**
   * Explains the first waiter of the name, or that of the session. If the session has none, it explains a new exclusive claim. Returns
   * undefined if nothing but the backlog is in the way.
   */
  waitIn(name: string, asker?: SessionId): ExplainedWait | undefined {
    const queue = this.#lifecycle.claims.queues.get(name)
    if (queue === undefined) return undefined
    const claim = asker === undefined ? this.#firstLive(queue.waiting) : this.#firstOf(queue.waiting, asker)
    const session = asker ?? claim?.session
    if (session === undefined) return undefined
    const here = this.#obstacleIn(queue, claim)
    if (here !== undefined) return { asker, obstacles: [here], ownHold: this.#ownHold(queue, claim, session) }
    const obstacles = claim?.places.flatMap((place) => this.#obstacleIn(place.queue, claim) ?? []) ?? []
    return obstacles.length === 0 ? undefined : { asker, obstacles, ownHold: undefined }
  }

  /** Returns what a caller of the key gets in place of a grant. */
  recordOf(key: string): KeyRecord | undefined {
    const own = this.#lifecycle.claims.queues.get(key)?.storedResult
    return own !== undefined && isDue(own, this.#lifecycle.at) ? undefined : recordOf(this.#lifecycle, key)
  }

  isUnknown(key: string): boolean {
    return this.recordOf(key)?.data === MARKERS.unknown
  }

  /** Returns the name if its outcome is unknown. A key that has only a mark is in no listing, so the mark stands for it. */
  unknownKeyIn(name: string): string | undefined {
    if (this.isUnknown(name)) return name
    if (!name.endsWith(KEY_SUFFIXES.running)) return undefined
    const key = name.slice(0, -KEY_SUFFIXES.running.length)
    return this.#lifecycle.claims.queues.get(key) === undefined && this.isUnknown(key) ? key : undefined
  }

  /** Returns the newest description that a client of 0.9.0 has stored next to the key. */
  releasedDescriptionOf(key: string, isShown: (name: string) => boolean): string | undefined {
    const prefix = key + KEY_SUFFIXES.about
    let newest = { token: -1, text: '' }
    let count = 0
    for (const name of this.#lifecycle.claims.queues.names.from(prefix)) {
      if (!name.startsWith(prefix) || ++count > DESCRIPTIONS_MAX) break
      const [, token, text] = /^(\d+)-([^#]+)$/.exec(name.slice(prefix.length)) ?? []
      if (Number(token) > newest.token && isShown(name)) newest = { token: Number(token), text: text! }
    }
    try {
      return decodeURIComponent(newest.text) || undefined
    } catch {
      return undefined
    }
  }

  #obstacleIn(queue: Queue, claim: Claim | undefined): Obstacle | undefined {
    const { name, suspension, cooldown, granted, waiting } = queue
    const { at } = this.#lifecycle
    if (suspension !== undefined && !isDue(suspension, at))
      return { name, kind: 'suspension', until: suspension.untilAt, note: suspension.note }
    if (cooldown !== undefined && !isDue(cooldown, at))
      return { name, kind: 'cooldown', until: cooldown.untilAt }
    const base = claim?.options.upgradeToken ?? 0
    const holder =
      claim !== undefined && isCompatible(claim, queue)
        ? undefined
        : this.#firstLive(granted, ({ token }) => token !== base)
    if (holder !== undefined)
      return { name, kind: 'holder', by: holder, others: granted.count - (base === 0 ? 1 : 2) }
    const first = this.#firstLive(waiting)
    return first === undefined || first === claim ? undefined : { name, kind: 'waiter', by: first }
  }

  /** A reader that takes its lock again waits behind a writer, which waits for the reader. Tasks that share a semaphore take turns. */
  #ownHold(queue: Queue, claim: Claim | undefined, session: SessionId): Claim | undefined {
    const own = this.#firstOf(queue.granted, session, claim?.options.upgradeToken)
    if (own === undefined || own.mode.kind === 'permits') return undefined
    const isKeptOut = (waiter: Claim): boolean =>
      waiter.options.upgradeToken !== own.token && !isCompatible(waiter, queue)
    const first = this.#firstLive(queue.waiting, (waiter) => waiter === claim || isKeptOut(waiter))
    return claim === undefined || (first !== undefined && isKeptOut(first)) ? own : undefined
  }

  /** Thousands of sessions may ask about one long queue, so this searches the claims of the session if they are fewer. */
  #firstOf(list: Queue['waiting'], session: SessionId, exceptToken = 0): Claim | undefined {
    const isWanted = (claim: Claim): boolean => claim.session === session && claim.token !== exceptToken
    const own = this.#lifecycle.sessions.get(session)?.claims
    if (own === undefined) return undefined
    if (list.count <= own.size) return this.#firstLive(list, isWanted)
    let first: Claim | undefined
    for (const claim of own) {
      const isListed =
        claim.mode.kind !== 'member' && claim.places.some(({ queue }) => queue.listOf(claim) === list)
      if (
        isListed &&
        isWanted(claim) &&
        !this.#lifecycle.hasEnded(claim) &&
        (first === undefined || isBefore(claim, first))
      )
        first = claim
    }
    return first
  }

  #firstLive(claims: Iterable<Claim>, isWanted = (_: Claim): boolean => true): Claim | undefined {
    for (const claim of claims) if (isWanted(claim) && !this.#lifecycle.hasEnded(claim)) return claim
    return undefined
  }
}
