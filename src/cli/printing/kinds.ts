import type { ClaimInfo, NameInfo } from '../../client/index.js'
import type { Tone } from './table.js'

/** What a name is used for. It is `unused` if it has neither claims nor a result. */
export type NameKind = 'lock' | 'shared lock' | 'semaphore' | 'election' | 'group' | 'once' | 'unused'

/** A state in words, and how much attention it needs. */
export interface Condition {
  readonly text: string
  readonly tone: Tone
}

const SLOW_WAIT_MS = 5_000
const LONG_WAIT_MS = 60_000
/**
 * Matches the session labels of Redis and etcd clients, whose locks can have a value without being elections.
 */
const ADAPTER_LABEL = /^(redis|etcd) /

export function kindOf({
  holders,
  waiters,
  memberCount,
  storedResult,
  capacity,
  unknownKey,
}: NameInfo): NameKind {
  const claims = [...holders, ...waiters]
  const mode = claims[0]?.mode ?? (capacity === undefined ? undefined : 'permits')
  if (mode === 'once' || (storedResult ?? unknownKey) !== undefined) return 'once'
  if (mode === undefined) return memberCount > 0 ? 'group' : 'unused'
  if (mode === 'permits') return 'semaphore'
  if (mode === 'shared') return 'shared lock'
  return claims.every(isCampaign) ? 'election' : 'lock'
}

/** An election is stored as a lock. A candidate's claim differs only in that it publishes a value. */
function isCampaign({ mode, data, owner, names, sessionLabel }: ClaimInfo): boolean {
  return (
    mode === 'exclusive' &&
    data !== '' &&
    owner === '' &&
    names.length <= 1 &&
    !ADAPTER_LABEL.test(sessionLabel)
  )
}

export function conditionOf(state: NameInfo): Condition {
  if (state.unknownKey !== undefined) return { text: 'unknown', tone: 'bad' }
  if (state.suspension !== undefined) return { text: 'suspended', tone: 'paused' }
  if (state.cooldownLeftMs > 0) return { text: 'cooldown', tone: 'paused' }
  if (state.storedResult !== undefined) return { text: 'result stored', tone: 'quiet' }
  const kind = kindOf(state)
  if (kind === 'election' && state.holderCount > 0) return { text: 'elected', tone: 'good' }
  if (state.waiterCount > 0) return conditionOfWait(longestWaitMs(state))
  if (state.holderCount > 0) return { text: kind === 'once' ? 'running' : 'held', tone: 'good' }
  return kind === 'group' ? { text: 'active', tone: 'good' } : { text: 'free', tone: 'quiet' }
}

export function conditionOfWait(waitedMs: number): Condition {
  if (waitedMs >= LONG_WAIT_MS) return { text: 'long wait', tone: 'bad' }
  return waitedMs >= SLOW_WAIT_MS
    ? { text: 'slow wait', tone: 'warning' }
    : { text: 'contended', tone: 'busy' }
}

/**
 * Returns the tone for a name's longest wait. Candidates of an election are expected to wait, so their tone
 * is quiet.
 */
export function waitToneOf(state: NameInfo): Tone {
  const isExpected = state.waiterCount === 0 || conditionOf(state).text === 'elected'
  return isExpected ? 'quiet' : conditionOfWait(longestWaitMs(state)).tone
}

export function longestWaitMs({ waiters }: NameInfo): number {
  return waiters.reduce((longest, { elapsedMs }) => Math.max(longest, elapsedMs), 0)
}

export function longestHoldMs({ holders }: NameInfo): number {
  return holders.reduce((longest, { elapsedMs }) => Math.max(longest, elapsedMs), 0)
}

/** The average covers the claims that were granted since the replying node started. */
export function averageWaitMs({ usage }: NameInfo): number {
  return usage === undefined ? 0 : usage.waitedMs / Math.max(1, usage.grants)
}
