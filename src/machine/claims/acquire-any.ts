import { clearNames, hasLeftoverFirst } from '../backlog/leftovers.js'
import type { AcquireAny, AcquireOptions, CommandReply, Refused } from '../commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_MODE, isDefaultAcquireOptions } from '../commands/generated.js'
import { LIMITS } from '../commands/limits.js'
import { LEFTOVERS_IN_THE_WAY, limitReached, tooManyNames } from '../commands/refusals.js'
import type { Session } from '../sessions/sessions.js'
import type { ClaimLifecycle } from './claim-lifecycle.js'
import { isVacant } from './grant-rule.js'

/** Grants the first `count` free names, each as a separate claim. A refused request is granted nothing. */
export function acquireAny(lifecycle: ClaimLifecycle, session: Session, command: AcquireAny): CommandReply {
  const { slot, seq, names, count, label } = command
  clearNames(lifecycle, names)
  lifecycle.grantNewWaiters()
  const free: number[] = []
  for (const [index, name] of names.entries()) {
    if (free.length === count) break
    const queue = lifecycle.claims.queues.get(name)
    if (isVacant(queue) && (queue?.count ?? 0) < LIMITS.claimsPerNameMax) free.push(index)
    else if (hasLeftoverFirst(lifecycle, [name])) return LEFTOVERS_IN_THE_WAY
  }
  const options = optionsOf(command)
  const refusal = free.length === 0 ? undefined : checkRoom(lifecycle, session, free.length, options)
  if (refusal !== undefined) return refusal
  const grants = free.map((index) => {
    const request = { slot, seq, names: [names[index]!], mode: DEFAULT_MODE, label, data: '', options }
    return { index, token: lifecycle.grant(lifecycle.enter(session, request)).token }
  })
  return { kind: 'grantedAny', grants }
}

/**
 * Returns the shared constant if the options are the defaults, as a restarted node would. `claimBytes`
 * recognizes them by identity, and must agree on all nodes.
 */
function optionsOf({ owner, lockDelayMs, minHoldMs, traceParent }: AcquireAny): AcquireOptions {
  const options = { ...DEFAULT_ACQUIRE_OPTIONS, owner, lockDelayMs, minHoldMs, traceParent }
  return isDefaultAcquireOptions(options) ? DEFAULT_ACQUIRE_OPTIONS : options
}

function checkRoom(
  lifecycle: ClaimLifecycle,
  session: Session,
  count: number,
  options: AcquireOptions,
): Refused | undefined {
  const { claimsMax, claimsPerSessionMax } = LIMITS
  if (session.claims.size + count > claimsPerSessionMax)
    return limitReached('claims per session', claimsPerSessionMax)
  if (lifecycle.claims.size + count > claimsMax) return limitReached('claims in the cluster', claimsMax)
  const { names: quota } = lifecycle.access.rules.quotaOf(session.principal)
  if (quota > 0 && session.usage.names + count > quota) return tooManyNames(quota)
  return options.lockDelayMs + options.minHoldMs > 0 ? lifecycle.checkAttributes() : undefined
}
