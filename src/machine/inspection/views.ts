/** Views are what people and tools see of the machine. They are immutable copies, and omit leftovers. */

import { workOfName } from '../backlog/budget.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { type ClaimValues, valuesOf } from '../claims/claim-values.js'
import type { Principal, SessionId, Token } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import {
  type Claim,
  claimsFrom,
  type LinkedClaims,
  type NameAttribute,
  type Queue,
  type Queues,
} from '../names/queues.js'
import { lifetimeOf, type SessionLifetime } from '../sessions/renewals.js'
import { isOver, type Session, type Sessions } from '../sessions/sessions.js'

type State = Readonly<
  Pick<
    ClaimLifecycle,
    'access' | 'at' | 'claims' | 'evictions' | 'hasEnded' | 'mayHaveLeftovers' | 'rules' | 'sessions'
  >
>

/** Skipping this many leftovers takes as long as skipping one name that the client may not read. */
const LEFTOVERS_PER_NAME = 32

export interface ClaimView extends ClaimValues, SessionLifetime {
  readonly sessionLabel: string
}

/**
 * The state of one name. Each list has only its first `LIMITS.claimsShownMax` claims, but the counts are
 * complete. Times are cluster times in ms.
 */
export interface NameView {
  readonly name: string
  readonly holders: readonly ClaimView[]
  readonly holderCount: number
  /** The waiters, in the order in which they will be granted. */
  readonly waiters: readonly ClaimView[]
  readonly waiterCount: number
  readonly members: readonly ClaimView[]
  readonly memberCount: number
  /** The name is granted to nobody until this time. */
  readonly cooldownUntil: number | undefined
  /** `until` is undefined if the suspension lasts until the name is resumed. */
  readonly suspension: { readonly until: number | undefined; readonly note: string } | undefined
  readonly storedResult: { readonly token: Token; readonly data: string; readonly until: number } | undefined
  /** The description of `once` work, while the work runs or its outcome is unknown. */
  readonly description?: string
  readonly capacity?: number
}

export interface ViewPage<View> {
  /** Each view is built lazily, from the state at the time when the iteration reaches it. */
  readonly views: Iterable<View>
  readonly more: boolean
}

export type ClaimListKind = 'holders' | 'waiters' | 'members'

export interface SessionView extends SessionLifetime {
  readonly session: SessionId
  readonly label: string
  /** The user's name, or '' for a client without a credential. */
  readonly user: string
  readonly ttlMs: number
  /** The cluster time at which the session was opened. */
  readonly openedAt: number
  /** The number of held and waiting claims. */
  readonly claimCount: number
  readonly heldCount: number
}

export function viewName(queue: Queue, state: State): NameView {
  const { name, granted, waiting, members } = queue
  const [cooldown, suspension, storedResult] = attributesOf(queue, state)
  const view = viewIn(state.sessions)
  const description = (storedResult ?? granted.first?.claim.work)?.description
  return {
    name,
    holders: firstOf(live(granted, state), view),
    holderCount: countLive(granted, state),
    waiters: firstOf(live(waiting, state), view),
    waiterCount: countLive(waiting, state),
    members: firstOf(live(members, state), view),
    memberCount: countLive(members, state),
    cooldownUntil: cooldown?.untilAt,
    suspension: suspension && { until: suspension.untilAt, note: suspension.note },
    storedResult: storedResult && {
      token: storedResult.token,
      data: storedResult.data,
      until: storedResult.untilAt,
    },
    ...(description && { description }),
    ...(queue.capacity && { capacity: queue.capacity.permits }),
  }
}

export function hasLeftovers(queue: Queue | undefined, state: State): boolean {
  return queue !== undefined && state.mayHaveLeftovers && someClaim(queue, (claim) => state.hasEnded(claim))
}

function isInUse(queue: Queue, state: State): boolean {
  if (queue.capacity !== undefined || (queue.count > 0 && !state.mayHaveLeftovers)) return true
  return attributesOf(queue, state).some(Boolean) || someClaim(queue, (claim) => !state.hasEnded(claim))
}

function someClaim({ granted, waiting, members }: Queue, isWanted: (claim: Claim) => boolean): boolean {
  for (const list of [granted, waiting, members])
    for (const claim of list ?? []) if (isWanted(claim)) return true
  return false
}

function attributesOf({ cooldown, suspension, storedResult }: Queue, { rules, at }: State) {
  const unlessDue = <T extends NameAttribute>(attribute: T | undefined): T | undefined =>
    attribute !== undefined && rules.leftovers.hasLapsed(attribute, at) ? undefined : attribute
  return [unlessDue(cooldown), unlessDue(suspension), unlessDue(storedResult)] as const
}

function* live(claims: Iterable<Claim> | undefined, state: State): Generator<Claim, void> {
  const { mayHaveLeftovers } = state
  for (const claim of claims ?? []) if (!mayHaveLeftovers || !state.hasEnded(claim)) yield claim
}

function countLive(claims: LinkedClaims | undefined, state: State): number {
  if (claims === undefined || !state.mayHaveLeftovers) return claims?.count ?? 0
  let count = 0
  for (let place = claims.first; place !== undefined; place = place.next)
    if (!state.hasEnded(place.claim)) count++
  return count
}

export function viewSession(session: Session, state: State): SessionView {
  let lost = 0
  if (state.mayHaveLeftovers && state.evictions.size > 0)
    for (const claim of session.claims) if (state.hasEnded(claim)) lost++
  return {
    session: session.id,
    label: session.label,
    user: session.principal.name,
    ttlMs: session.ttlMs,
    openedAt: session.openedAt,
    ...lifetimeOf(session),
    claimCount: session.claims.size - lost,
    heldCount: session.claims.heldCount - lost,
  }
}

export function emptyView(name: string): NameView {
  return {
    name,
    holders: [],
    holderCount: 0,
    waiters: [],
    waiterCount: 0,
    members: [],
    memberCount: 0,
    cooldownUntil: undefined,
    suspension: undefined,
    storedResult: undefined,
  }
}

export interface NamesQuery {
  readonly prefix: string
  /** The last name of the previous page, or '' for the first page. */
  readonly after: string
  /**
   * The page size, at least 1. `LIMITS.pageMax` also applies, where a long name counts as several: see
   * `workOfName`.
   */
  readonly limit: number
  /** Names that this principal may not read are left out. */
  readonly principal: Principal
}

export interface NamesPage extends ViewPage<NameView> {
  /**
   * Set if the page is empty although more names may follow. The search continues after this name, which the
   * client must not see.
   */
  readonly skippedTo: string | undefined
}

/**
 * Returns a page of names. To bound its time, the page ends early after skipping `LIMITS.namesSkippedMax`
 * names that the client may not see.
 */
export function viewNames(state: State, query: NamesQuery): NamesPage {
  const { queues } = state.claims
  const shown: Queue[] = []
  const views = viewsOf(shown, (queue) => viewName(queue, state))
  let shownWork = 0
  let skippedWork = 0
  for (const { name, isReadable } of namesAfter(
    queues,
    query,
    state.access.rules.readableBy(query.principal),
  )) {
    const queue = isReadable ? queues.get(name) : undefined
    const isHidden = queue === undefined || !isInUse(queue, state)
    if (isHidden) skippedWork += workOfName(name) + (queue?.count ?? 0) / LEFTOVERS_PER_NAME
    else shownWork += workOfName(name)
    const isFull = shownWork > LIMITS.pageMax || (!isHidden && shown.length === query.limit)
    if (isFull || skippedWork > LIMITS.namesSkippedMax)
      return { views, more: true, skippedTo: shown.length === 0 ? name : undefined }
    if (!isHidden) shown.push(queue)
  }
  return { views, more: false, skippedTo: undefined }
}

/**
 * Returns a page of the live sessions, except those with the use `key`. The page ends early after skipping
 * `LIMITS.sessionsSkippedMax` sessions that are over, and is undefined if that leaves it empty.
 */
export function viewSessions(
  state: State,
  after: SessionId,
  limit: number,
): ViewPage<SessionView> | undefined {
  const { sessions, at } = state
  const view = (session: Session): SessionView => viewSession(session, state)
  const count = Math.min(limit, LIMITS.pageMax)
  const open: Session[] = []
  let skipped = 0
  for (const session of sessions.listed(after + 1)) {
    const isLive = !isOver(session, at)
    if (isLive && open.length < count) open.push(session)
    else if (isLive || ++skipped > LIMITS.sessionsSkippedMax)
      return open.length === 0 ? undefined : { views: viewsOf(open, view), more: true }
  }
  return { views: viewsOf(open, view), more: false }
}

/**
 * Returns a page of one list, starting after the claim `after` if given. Returns undefined if `after` is not
 * in the list.
 */
export function viewClaims(
  queue: Queue | undefined,
  list: ClaimListKind,
  state: State,
  after: Claim | undefined,
  limit: number,
): ViewPage<ClaimView> | undefined {
  const claims = queue && claimsOf(queue, list)
  if (after === undefined) return pageOf(live(claims, state), limit, viewIn(state.sessions))
  const place = after.places.find((each) => each.queue === queue)
  if (place === undefined || queue?.listOf(after) !== claims) return undefined
  return pageOf(live(claimsFrom(place.next), state), limit, viewIn(state.sessions))
}

/** Yields the names with the prefix in order, but only the first of each hidden range. */
function* namesAfter(
  queues: Queues,
  { prefix, after }: NamesQuery,
  nextReadable: (name: string) => string | undefined,
): Generator<{ readonly name: string; readonly isReadable: boolean }, void> {
  let from: string | undefined = after > prefix ? after : prefix
  while (from !== undefined) {
    const start: string = from
    from = undefined
    for (const name of queues.names.from(start)) {
      if (!name.startsWith(prefix)) return
      const readable = nextReadable(name)
      if (name !== after) yield { name, isReadable: readable === name }
      if (readable === name) continue
      from = readable
      break
    }
  }
}

function viewIn(sessions: Sessions): (claim: Claim) => ClaimView {
  return (claim) => viewClaim(claim, sessions.get(claim.session)!)
}

function claimsOf(queue: Queue, list: ClaimListKind): LinkedClaims | undefined {
  if (list === 'members') return queue.members
  return list === 'holders' ? queue.granted : queue.waiting
}

function pageOf<Item, View>(
  items: Iterable<Item>,
  limit: number,
  view: (item: Item) => View,
): ViewPage<View> {
  const count = Math.min(limit, LIMITS.pageMax)
  const picked: Item[] = []
  for (const item of items) {
    if (picked.length === count) return { views: viewsOf(picked, view), more: true }
    picked.push(item)
  }
  return { views: viewsOf(picked, view), more: false }
}

function* viewsOf<Item, View>(items: readonly Item[], view: (item: Item) => View): Generator<View, void> {
  for (const item of items) yield view(item)
}

function firstOf(claims: Iterable<Claim>, view: (claim: Claim) => ClaimView): ClaimView[] {
  const shown: ClaimView[] = []
  for (const claim of claims) {
    if (shown.length === LIMITS.claimsShownMax) break
    shown.push(view(claim))
  }
  return shown
}

function viewClaim(claim: Claim, session: Session): ClaimView {
  return { ...valuesOf(claim), sessionLabel: session.label, ...lifetimeOf(session) }
}
