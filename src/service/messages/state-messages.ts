/** Converts the state of the machine to protobuf messages. `now` is the cluster time in ms. */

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

/**
 * The holders, the waiters and the members of a name each get this many bytes, which is enough for the
 * largest claim. The other fields of a name are small.
 */
const CLAIMS_BYTES_MAX = NODE_LIMITS.pageBytesMax / 4
/** The encoding overhead of one string, and the most bytes for all numeric fields of a claim. */
const TEXT_BYTES = 4
const REST_BYTES = 160
/** A name counts as at least this many bytes, because each needs a permission check. */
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
  // For a key with an unknown outcome, show the operator's settlement, which release 0.9.0 stored under
  // another name.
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
    // A `leftMs` of 0 means that the suspension has no end.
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

/** `isShown` says which names of the claim the client may see. */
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

/**
 * Converts a change to the message that a watch sends. The session's label is empty if the session is gone.
 */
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

/** Returns an upper bound on the claim's encoded size, which is cheaper than encoding it. */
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

function leftMs(until: number | undefined, now: number): number {
  return until === undefined ? 0 : Math.max(0, until - now)
}
