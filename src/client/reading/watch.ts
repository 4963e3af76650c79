import {
  ChangeKind,
  type ClaimChange,
  LeaveReason,
  type WatchResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ConnectError } from '../errors.js'
import { type ClaimInfo, type NameInfo, toClaimInfo, toNameInfo } from './info.js'

export interface WatchOptions {
  /**
   * Resumes after an earlier event with this `revision`, even one from another node. By default the first
   * event is the current state.
   */
  readonly afterRevision?: number
  /** Ends the watch: the iterator then throws the signal's reason. */
  readonly signal?: AbortSignal
  /**
   * Called each time no node has been usable for `connectTimeoutMs`. The last event may then be out of date,
   * and the watch keeps trying. By default, a warning is reported.
   */
  readonly onOutage?: (error: ConnectError) => void
}

/**
 * What a watch yields: the state of the name, and then each change in order. After a gap, it yields the state
 * again.
 */
export type WatchEvent = StateEvent | ChangeEvent

export interface StateEvent {
  readonly kind: 'state'
  readonly state: NameInfo
  /**
   * True if changes may have been missed since the previous event, because too many happened while no node
   * was reachable.
   */
  readonly gap: boolean
  /**
   * Pass this as `afterRevision` to resume after this event. It counts the changes of all names in the
   * cluster.
   */
  readonly revision: number
}

export interface ChangeEvent {
  /**
   * What happened to the claim. `granted` includes joining a group, and `updated` means a change of data or
   * mode.
   */
  readonly kind: 'queued' | 'granted' | 'updated' | 'left'
  /** The claim after the change. */
  readonly claim: ClaimInfo
  /** Why the claim left; '' for other events. */
  readonly reason: (typeof REASONS)[LeaveReason]
  /** Pass this as `afterRevision` to resume after this event. */
  readonly revision: number
}

const KINDS: { readonly [K in ChangeKind]?: ChangeEvent['kind'] } = {
  [ChangeKind.QUEUED]: 'queued',
  [ChangeKind.GRANTED]: 'granted',
  [ChangeKind.UPDATED]: 'updated',
  [ChangeKind.LEFT]: 'left',
}

const REASONS = {
  [LeaveReason.UNSPECIFIED]: '',
  [LeaveReason.RELEASED]: 'released',
  [LeaveReason.EXPIRED]: 'expired',
  [LeaveReason.CLOSED]: 'closed',
  [LeaveReason.CANCELLED]: 'cancelled',
  [LeaveReason.TIMEOUT]: 'timeout',
  [LeaveReason.FORCED]: 'forced',
  [LeaveReason.UPGRADED]: 'upgraded',
  [LeaveReason.STORED_RESULT]: 'storedResult',
} as const

/** @param before the revision of the previous response, or undefined at the start of the watch */
export function* eventsIn(
  { state, changes, revision }: WatchResponse,
  before: number | undefined,
): Generator<WatchEvent, void, undefined> {
  const gap = before !== undefined && before !== revision
  if (state !== undefined) yield { kind: 'state', state: toNameInfo(state), gap, revision }
  for (const change of changes) {
    const event = toEvent(change)
    if (event !== undefined) yield event
  }
}

/** Returns undefined for a kind of change that this client is too old to know. */
function toEvent({ kind, claim, reason, revision }: ClaimChange): ChangeEvent | undefined {
  const known = KINDS[kind]
  if (known === undefined || claim === undefined) return undefined
  return { kind: known, claim: toClaimInfo(claim), reason: REASONS[reason] ?? '', revision }
}
