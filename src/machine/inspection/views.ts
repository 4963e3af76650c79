/** What people and tools see of the machine. Views are copies, which never change. */
import type { AccessRules } from '../access/access-rules.js'
import { workOfName } from '../budget.js'
import { type ClaimValues, valuesOf } from '../claim-values.js'
import type { Principal, SessionId, Token } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { type Claim, claimsFrom, type LinkedClaims, type Queue, type Queues } from '../queues.js'
import { isOver, type Session, type Sessions } from '../sessions.js'

export interface ClaimView extends ClaimValues {
  readonly sessionLabel: string
  /** Cluster clock: when its session expires, unless it is renewed. */
  readonly expiresAt: number
}

/** Lists have the first `LIMITS.claimsShownMax` claims; counts are complete. Times are cluster times in ms. */
export interface NameView {
  readonly name: string
  readonly holders: readonly ClaimView[]
  readonly holderCount: number
  /** The next one first. */
  readonly waiters: readonly ClaimView[]
  readonly waiterCount: number
  readonly members: readonly ClaimView[]
  readonly memberCount: number
  /** Granted to nobody until then. */
  readonly cooldownUntil: number | undefined
  /** `until` is undefined if it lasts until the name is resumed. */
  readonly suspension: { readonly until: number | undefined; readonly note: string } | undefined
  readonly storedResult: { readonly token: Token; readonly data: string; readonly until: number } | undefined
}

export interface ViewPage<View> {
  /** Each is made when the iteration reaches it, from the state at that time. */
  readonly views: Iterable<View>
  /** Whether there are others after the last of these. */
  readonly more: boolean
}

export type ClaimListKind = 'holders' | 'waiters' | 'members'

export interface SessionView {
  readonly session: SessionId
  readonly label: string
  readonly ttlMs: number
  /** Cluster clock. */
  readonly openedAt: number
  readonly expiresAt: number
  /** Held and waiting. */
  readonly claimCount: number
  readonly heldCount: number
}

export function viewName(queue: Queue, sessions: Sessions): NameView {
  const { name, granted, waiting, members, cooldown, suspension, storedResult } = queue
  const view = viewIn(sessions)
  return {
    name,
    holders: firstOf(granted, view),
    holderCount: granted.count,
    waiters: firstOf(waiting, view),
    waiterCount: waiting.count,
    members: members === undefined ? [] : firstOf(members, view),
    memberCount: members?.count ?? 0,
    cooldownUntil: cooldown?.untilAt,
    suspension: suspension && { until: suspension.untilAt, note: suspension.note },
    storedResult: storedResult && {
      token: storedResult.token,
      data: storedResult.data,
      until: storedResult.untilAt,
    },
  }
}

export function viewSession(session: Session): SessionView {
  return {
    session: session.id,
    label: session.label,
    ttlMs: session.ttlMs,
    openedAt: session.openedAt,
    expiresAt: session.expiry.at,
    claimCount: session.claims.size,
    heldCount: session.claims.heldCount,
  }
}

/** Of a name that is not in use. */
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
  /** The last name of the page before; '' for the first page. */
  readonly after: string
  /** At least 1. At most `LIMITS.pageMax` are returned, where a long name counts as several: see `workOfName`. */
  readonly limit: number
  /** Names that it may not read are left out. */
  readonly principal: Principal
}

export interface NamesPage extends ViewPage<NameView> {
  /** Defined if the page is empty although more may follow. The search continues after this name, which the client must not see. */
  readonly skippedTo: string | undefined
}

/** A client may have thousands of rules with hidden names between them: beyond `LIMITS.namesSkippedMax`, the search ends. */
export function viewNames(
  queues: Queues,
  sessions: Sessions,
  query: NamesQuery,
  rules: AccessRules,
): NamesPage {
  const shown: Queue[] = []
  const views = viewsOf(shown, (queue) => viewName(queue, sessions))
  let shownWork = 0
  let skippedWork = 0
  for (const { name, isHidden } of namesAfter(queues, query, rules.readableBy(query.principal))) {
    if (isHidden) skippedWork += workOfName(name)
    else shownWork += workOfName(name)
    const isFull = shownWork > LIMITS.pageMax || (!isHidden && shown.length === query.limit)
    if (isFull || skippedWork > LIMITS.namesSkippedMax)
      return { views, more: true, skippedTo: shown.length === 0 ? name : undefined }
    if (!isHidden) shown.push(queues.get(name)!)
  }
  return { views, more: false, skippedTo: undefined }
}

/**
 * Without sessions that are over at the time `at`. A million may have expired at once, and are removed over many
 * entries: beyond `LIMITS.sessionsSkippedMax` of them, the page ends. Undefined if it would be empty.
 */
export function viewSessions(
  sessions: Sessions,
  at: number,
  after: SessionId,
  limit: number,
): ViewPage<SessionView> | undefined {
  const count = Math.min(limit, LIMITS.pageMax)
  const live: Session[] = []
  let skipped = 0
  for (const session of sessions.values(after + 1)) {
    const isLive = !isOver(session, at)
    if (isLive && live.length < count) live.push(session)
    else if (isLive || ++skipped > LIMITS.sessionsSkippedMax)
      return live.length === 0 ? undefined : { views: viewsOf(live, viewSession), more: true }
  }
  return { views: viewsOf(live, viewSession), more: false }
}

/** Claims of one list after the claim `after`, or from the first. Undefined if `after` is not in the list. */
export function viewClaims(
  queue: Queue | undefined,
  list: ClaimListKind,
  sessions: Sessions,
  after: Claim | undefined,
  limit: number,
): ViewPage<ClaimView> | undefined {
  const claims = queue && claimsOf(queue, list)
  if (after === undefined) return pageOf(claims ?? [], limit, viewIn(sessions))
  const place = after.places.find((each) => each.queue === queue)
  if (place === undefined || queue?.listOf(after) !== claims) return undefined
  return pageOf(claimsFrom(place.next), limit, viewIn(sessions))
}

/** Of the hidden names that follow each other, only the first. */
function* namesAfter(
  queues: Queues,
  { prefix, after }: NamesQuery,
  nextReadable: (name: string) => string | undefined,
): Generator<{ readonly name: string; readonly isHidden: boolean }, void> {
  let from: string | undefined = after > prefix ? after : prefix
  while (from !== undefined) {
    const start: string = from
    from = undefined
    for (const name of queues.names.from(start)) {
      if (!name.startsWith(prefix)) return
      const readable = nextReadable(name)
      if (name !== after) yield { name, isHidden: readable !== name }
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

/** Views of the first of these items. */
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
  return { ...valuesOf(claim), sessionLabel: session.label, expiresAt: session.expiry.at }
}
