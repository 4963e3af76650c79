import {
  ChangeKind,
  type ClaimChange,
  LeaveReason,
  type WatchResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ConnectError } from '../errors.js'
import { type ClaimInfo, type NameInfo, toClaimInfo, toNameInfo } from './info.js'

export interface WatchOptions {
  /** Continues after the `revision` of an earlier event, of any node. By default the first event is the state. */
  readonly afterRevision?: number
  /** Ends the watch: the iterator then throws the signal's reason. */
  readonly signal?: AbortSignal
  /** Called each time no node could be used for `connectTimeoutMs`: the last event may be out of date. The watch keeps trying. The default is a warning. */
  readonly onOutage?: (error: ConnectError) => void
}

/** What a watch yields: the state of the name, and then each change of it, in order and without a gap. */
export type WatchEvent = StateEvent | ChangeEvent

export interface StateEvent {
  readonly kind: 'state'
  readonly state: NameInfo
  /** Changes between the event before and this state may have been missed: too many came while no node was reached. */
  readonly gap: boolean
  /** To continue after this event. Counts the changes of all names of the cluster. */
  readonly revision: number
}

export interface ChangeEvent {
  /** The claim waits from now on; was granted, or has joined; has other data, or another mode; has left. */
  readonly kind: 'queued' | 'granted' | 'updated' | 'left'
  /** The claim after the change. */
  readonly claim: ClaimInfo
  /** Why it has left; '' if it has not. */
  readonly reason: (typeof REASONS)[LeaveReason]
  /** To continue after this event. */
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

/** @param before the revision of the response before this one; undefined if the watch begins */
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

/** Undefined for a change that only a later version knows. */
function toEvent({ kind, claim, reason, revision }: ClaimChange): ChangeEvent | undefined {
  const known = KINDS[kind]
  if (known === undefined || claim === undefined) return undefined
  return { kind: known, claim: toClaimInfo(claim), reason: REASONS[reason] ?? '', revision }
}
