/** The state of the machine in the messages of the contract. `now` is the cluster's clock, in ms. */

import type { ClaimView, NameView, SessionView } from '../../machine/inspection/views.js'
import type { NameChange } from '../../machine/names/name-change.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { lifetimeOf, ttlLeftMs } from '../../machine/sessions/renewals.js'
import {
  ChangeKind,
  type ClaimChange,
  ClaimMode,
  type ClaimState,
  InterventionKind,
  LeaveReason,
  type NameState,
  type SessionState,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { UsageStatistics } from '../attachments/usage.js'

/** The holders, the waiters and the members each get this much, which has room for the largest claim. Everything else in a name is small. */
const CLAIMS_BYTES_MAX = NODE_LIMITS.pageBytesMax / 4
/** The overhead of a text, and the numbers of a claim with theirs. */
const TEXT_BYTES = 4
const REST_BYTES = 160
/** A name counts at least this much, because each needs a check of the permission. */
const NAME_BYTES_MIN = 128

export function nameState(
  view: NameView,
  machine: ReadonlyMachine,
  usage: UsageStatistics,
  now: number,
  isShown: (name: string) => boolean,
): NameState {
  const { name, suspension } = view
  const { reasons } = machine
  const key = reasons.unknownKeyIn(name)
  const unknownKey = key === name || (key !== undefined && isShown(key)) ? key : undefined
  // A settlement of 0.9.0 has left the marker in place, and is stored next to it.
  const storedResult =
    view.storedResult?.data === MARKERS.unknown ? reasons.recordOf(name) : view.storedResult
  return {
    name,
    holders: firstClaims(view.holders, now, isShown),
    holderCount: view.holderCount,
    waiters: firstClaims(view.waiters, now, isShown),
    waiterCount: view.waiterCount,
    members: firstClaims(view.members, now, isShown),
    memberCount: view.memberCount,
    cooldownLeftMs: leftMs(view.cooldownUntil, now),
    // 0 says that it has no end.
    suspension: suspension && {
      leftMs: suspension.until === undefined ? 0 : Math.max(1, suspension.until - now),
      note: suspension.note,
    },
    storedResult: storedResult && { token: storedResult.token, data: storedResult.data },
    storedResultLeftMs: leftMs(storedResult && view.storedResult?.until, now),
    interventions: machine.interventions.of(name).map(({ kind, token, session, note, at }) => ({
      kind: INTERVENTION_KINDS[kind],
      token,
      sessionId: session,
      note,
      agoMs: Math.max(0, now - at),
    })),
    usage: usage.of(name),
    revision: machine.revision,
    capacity: view.capacity,
    description: view.description ?? (unknownKey && reasons.releasedDescriptionOf(unknownKey, isShown)),
    unknownKey,
  }
}

const INTERVENTION_KINDS = {
  steal: InterventionKind.STEAL,
  forceRelease: InterventionKind.FORCE_RELEASE,
  suspend: InterventionKind.SUSPEND,
  resume: InterventionKind.RESUME,
  settle: InterventionKind.SETTLE,
} as const

/** `isShown`: whether the client may see this name of the claim. */
export function claimState(claim: ClaimView, now: number, isShown: (name: string) => boolean): ClaimState {
  const { mode } = claim
  const ttlMs = ttlLeftMs(claim, now)
  const [permits, capacity] = mode.kind === 'permits' ? [mode.permits, mode.capacity] : [0, 0]
  return {
    id: claim.id,
    sessionId: claim.session,
    sessionLabel: claim.sessionLabel,
    ttlLeftMs: ttlMs ?? 0,
    names: claim.names.filter(isShown),
    mode: claim.isOnce ? ClaimMode.ONCE : CLAIM_MODES[mode.kind],
    token: claim.token ?? 0,
    elapsedMs: Math.max(0, now - claim.since),
    label: claim.label,
    data: claim.data,
    owner: claim.owner,
    priority: claim.priority,
    permits,
    capacity,
    permitNumbers: [...claim.permitNumbers],
    holdCount: claim.holdCount,
    traceParent: claim.traceParent,
    neverExpires: ttlMs === undefined || undefined,
  }
}

const CLAIM_MODES = {
  exclusive: ClaimMode.EXCLUSIVE,
  shared: ClaimMode.SHARED,
  permits: ClaimMode.PERMITS,
  member: ClaimMode.MEMBER,
} as const

/** A change as it is sent to a watch. The label of the session is known while that is open. */
export function changeState(
  change: NameChange,
  machine: ReadonlyMachine,
  now: number,
  isShown: (name: string) => boolean,
): ClaimChange {
  const { revision, kind, reason, claim } = change
  const session = machine.sessions.get(claim.session)
  const lifetime = session === undefined ? { expiresAt: now } : lifetimeOf(session)
  const view = { ...claim, sessionLabel: session?.label ?? '', ...lifetime }
  return {
    revision,
    kind: CHANGE_KINDS[kind],
    claim: claimState(view, now, isShown),
    reason: LEAVE_REASONS[reason],
  }
}

const CHANGE_KINDS = {
  queued: ChangeKind.QUEUED,
  granted: ChangeKind.GRANTED,
  updated: ChangeKind.UPDATED,
  left: ChangeKind.LEFT,
} as const

const LEAVE_REASONS = {
  '': LeaveReason.UNSPECIFIED,
  released: LeaveReason.RELEASED,
  expired: LeaveReason.EXPIRED,
  closed: LeaveReason.CLOSED,
  cancelled: LeaveReason.CANCELLED,
  timeout: LeaveReason.TIMEOUT,
  forced: LeaveReason.FORCED,
  upgraded: LeaveReason.UPGRADED,
  storedResult: LeaveReason.STORED_RESULT,
} as const

export function sessionState(view: SessionView, now: number, showsUser: boolean): SessionState {
  const { session: id, label, user, ttlMs, openedAt, claimCount, heldCount } = view
  return {
    id,
    label,
    ttlMs,
    ttlLeftMs: ttlLeftMs(view, now) ?? 0,
    ageMs: Math.max(0, now - openedAt),
    heldCount,
    waitingCount: claimCount - heldCount,
    user: showsUser && user !== '' ? user : undefined,
  }
}

/** The first of these claims: as many as leave room for the others in one message. */
function firstClaims(
  views: readonly ClaimView[],
  now: number,
  isShown: (name: string) => boolean,
): ClaimState[] {
  const shown: ClaimState[] = []
  let bytes = 0
  for (const view of views) {
    bytes += bytesMaxOf(view)
    if (bytes > CLAIMS_BYTES_MAX) break
    shown.push(claimState(view, now, isShown))
  }
  return shown
}

type Texts = Pick<
  ClaimView,
  'sessionLabel' | 'label' | 'names' | 'data' | 'owner' | 'traceParent' | 'permitNumbers'
>

/** An upper bound that is cheaper than to encode the claim. */
export function bytesMaxOf({
  sessionLabel,
  label,
  names,
  data,
  owner,
  traceParent,
  permitNumbers,
}: Texts): number {
  let bytes = REST_BYTES + 4 * permitNumbers.length
  for (const text of [sessionLabel, label, data, owner, traceParent])
    bytes += TEXT_BYTES + Buffer.byteLength(text)
  for (const name of names) bytes += Math.max(NAME_BYTES_MIN, TEXT_BYTES + Buffer.byteLength(name))
  return bytes
}

/** 0 if there is no deadline. */
function leftMs(until: number | undefined, now: number): number {
  return until === undefined ? 0 : Math.max(0, until - now)
}
