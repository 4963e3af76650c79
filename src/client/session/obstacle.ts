import { ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ScopedRequest } from '../handles/claim-options.js'
import type { ClaimInfo, NameInfo } from '../reading/info.js'
import { roughly } from '../reports/report.js'

interface Obstacle {
  readonly text: string
  readonly isOwnHold?: boolean
}

/**
 * Says what keeps a claim of this session from being granted the name, in the order of the grant rule. Returns undefined if this name is not
 * the obstacle, or if the wait is the usual one of a standby.
 */
export function obstacleOf(state: NameInfo, claim: ScopedRequest, sessionId: number): Obstacle | undefined {
  const { suspension, cooldownLeftMs, holders, holderCount, waiters } = state
  if (suspension !== undefined)
    return {
      text:
        suspension.note === '' ? 'suspended' : `suspended with the note ${JSON.stringify(suspension.note)}`,
    }
  if (cooldownLeftMs > 0) return { text: `in cooldown for another ${roughly(cooldownLeftMs)}` }
  const holder = holders.find(
    ({ mode, token }) =>
      token !== claim.upgradeToken && (mode !== 'shared' || claim.mode !== ClaimMode.SHARED),
  )
  if (holder !== undefined) {
    if (claim.isStandby && holder.sessionId !== sessionId) return undefined
    const others = holderCount > 1 ? `, and ${holderCount - 1} others` : ''
    const text = `held by ${whose(holder, sessionId)} for ${roughly(holder.elapsedMs)}${others}`
    return { text, isOwnHold: holder.sessionId === sessionId }
  }
  const [first] = waiters
  if (first === undefined || isOf(first, claim, sessionId)) return undefined
  return { text: `queued behind ${whose(first, sessionId)}` }
}

function isOf(waiter: ClaimInfo, { names, mode }: ScopedRequest, sessionId: number): boolean {
  const hasNames = waiter.names.length === names.length && names.every((name) => waiter.names.includes(name))
  return (
    waiter.sessionId === sessionId && hasNames && (waiter.mode === 'shared') === (mode === ClaimMode.SHARED)
  )
}

/** A label is another client's text, so it can't begin a line of its own in our log. */
function whose({ sessionId, sessionLabel }: ClaimInfo, ownId: number): string {
  if (sessionId === ownId) return 'this same program'
  return `${JSON.stringify(sessionLabel).slice(1, -1) || 'a client'} (session ${sessionId})`
}
