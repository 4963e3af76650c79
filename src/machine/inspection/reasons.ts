/**
 * Explains why a claim waits, and whether the outcome of a key is unknown. The answers use the machine's own
 * rules, and change nothing.
 */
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
  readonly asker: SessionId | undefined
  /**
   * The obstacle on the requested name or, if there is none, the obstacles on the claim's other names. Never
   * empty.
   */
  readonly obstacles: readonly Obstacle[]
  /** The session's own hold of the name, if that is what the claim waits for. */
  readonly ownHold: Blocker | undefined
}

/** The most descriptions that are read for one key. A client of release 0.9.0 stored one for each attempt. */
const DESCRIPTIONS_MAX = 100

export class Reasons {
  readonly #lifecycle: ClaimLifecycle

  constructor(lifecycle: ClaimLifecycle) {
    this.#lifecycle = lifecycle
  }

  /**
   * Explains why the name's first waiter waits. With `asker`, it explains that session's first waiter or, if
   * there is none, why a new exclusive claim would wait. Returns undefined if nothing but the backlog is in
   * the way.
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

  recordOf(key: string): KeyRecord | undefined {
    const own = this.#lifecycle.claims.queues.get(key)?.storedResult
    return own !== undefined && isDue(own, this.#lifecycle.at) ? undefined : recordOf(this.#lifecycle, key)
  }

  isUnknown(key: string): boolean {
    return this.recordOf(key)?.data === MARKERS.unknown
  }

  /**
   * Returns the `once` key with an unknown outcome that this name stands for: the name itself, or KEY for
   * `KEY#running` if KEY has no queue and so appears in no listing.
   */
  unknownKeyIn(name: string): string | undefined {
    if (this.isUnknown(name)) return name
    if (!name.endsWith(KEY_SUFFIXES.running)) return undefined
    const key = name.slice(0, -KEY_SUFFIXES.running.length)
    return this.#lifecycle.claims.queues.get(key) === undefined && this.isUnknown(key) ? key : undefined
  }

  /** Returns the newest description that a client of release 0.9.0 has stored next to the key. */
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

  /**
   * Returns the session's own hold if it blocks the claim, even indirectly: a reader that locks again waits
   * behind a writer, which waits for that reader. Permits do not count, because a session's tasks normally
   * take turns with them.
   */
  #ownHold(queue: Queue, claim: Claim | undefined, session: SessionId): Claim | undefined {
    const own = this.#firstOf(queue.granted, session, claim?.options.upgradeToken)
    if (own === undefined || own.mode.kind === 'permits') return undefined
    const isKeptOut = (waiter: Claim): boolean =>
      waiter.options.upgradeToken !== own.token && !isCompatible(waiter, queue)
    const first = this.#firstLive(queue.waiting, (waiter) => waiter === claim || isKeptOut(waiter))
    return claim === undefined || (first !== undefined && isKeptOut(first)) ? own : undefined
  }

  /**
   * Returns the session's first live claim in the list. It searches the session's claims instead if they are
   * fewer, because thousands of sessions may ask about one long queue.
   */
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
