/**
 * The record of a `once` key. While the work runs, the record is the key's claim, and afterwards its stored
 * result. That result is `(unknown)` if non-repeatable work began and no outcome was recorded. A key never
 * has both a holder and a stored result.
 */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import { isSameWork, useOf } from '../claims/grant-rule.js'
import type { Acquire, Refused, StoredResultReply } from '../commands/command.js'
import { otherUse } from '../commands/refusals.js'
import type { NameAttributes } from '../names/name-attributes.js'
import type { Claim } from '../names/queues.js'
import { bytesBeyondMarker, type ResultQuota } from '../names/result-quota.js'
import type { StoredResultRecord } from '../records/generated.js'
import type { Rules } from '../rules.js'
import type { Schedules } from '../schedules/schedules.js'
import { checkNoTimeKey } from '../schedules/time-keys.js'
import type { Sessions } from '../sessions/sessions.js'
import { type KeyLifecycle, recordOf } from './key-record.js'

interface RecordState extends KeyLifecycle {
  readonly rules: Rules
  readonly nameAttributes: NameAttributes
  readonly resultQuota: ResultQuota
  readonly schedules: Schedules
  readonly sessions: Sessions
}

/**
 * Returns the stored result or the refusal that a claim gets instead of its names. Returns undefined if the
 * claim may hold them or must wait. Changes nothing.
 */
export function storedAnswer(
  lifecycle: RecordState,
  { names, mode, options }: Pick<Acquire, 'names' | 'mode' | 'options'>,
): StoredResultReply | Refused | undefined {
  if (mode.kind === 'member') return undefined
  const { claims, rules } = lifecycle
  for (const name of names) {
    const fingerprint = claims.queues.get(name)?.storedResult?.fingerprint
    if (fingerprint !== undefined && !isSameWork(fingerprint, options.fingerprint, rules))
      return otherUse(name, useOf({ mode: { kind: 'exclusive' }, options: { ...options, fingerprint } }))
  }
  if (options.fingerprint === undefined) return undefined
  const record = recordOf(lifecycle, names[0]!, options.priority)
  if (record === undefined)
    return rules.oldHosts
      ? rules.oldHosts.resultFor(lifecycle, names[0]!)
      : checkNoTimeKey(lifecycle.schedules, names[0]!)
  // During the cooldown, a lost host can still record its result, so callers wait until the cooldown ends.
  const isWithheld = record.awaitsHost && claims.queues.get(names[0]!)?.cooldown !== undefined
  return isWithheld ? undefined : { kind: 'storedResult', token: record.token, data: record.data }
}

/**
 * Stores a holder's result in the room that its claim has reserved. The claim must leave right after this
 * call.
 */
export function keepResult(lifecycle: RecordState, claim: Claim, result: string, ttlMs: number): void {
  if (claim.hasBegun) lifecycle.claims.setBegun(claim, false)
  const { principal } = lifecycle.sessions.get(claim.session)!
  const data = lifecycle.rules.resultRoom.fit(lifecycle.resultQuota, result, principal)
  store(lifecycle, recordOfClaim(claim, data, lifecycle.at + ttlMs, principal.name))
}

/**
 * Returns the result, or the marker `(done)` if the proposing node was short of memory. A short result is
 * kept, because it takes no more room than the marker.
 */
export function unlessDropped({ rules }: RecordState, result: string, dropsResult = false): string {
  return dropsResult && rules.sharesResultRoom && bytesBeyondMarker(result) > 0 ? MARKERS.done : result
}

/**
 * Records the outcome of a claim's work as unknown. Call this after the claim has left and its cooldown has
 * started.
 */
export function keepUnknown(lifecycle: RecordState, claim: Claim, user: string): void {
  const from = lifecycle.claims.queues.get(claim.names[0]!)?.cooldown?.untilAt ?? 0
  const untilAt = Math.max(from, lifecycle.at) + claim.work!.ttlMs
  store(lifecycle, recordOfClaim(claim, MARKERS.unknown, untilAt, user))
}

export type NewRecord = Omit<StoredResultRecord, 'kind' | 'id'>

export function store({ nameAttributes, claims }: RecordState, record: NewRecord): void {
  const { name, untilAt, token, fingerprint, data, user, run } = record
  const description = data === MARKERS.unknown ? record.description : ''
  const id = claims.nextId++
  claims.reconsider(
    nameAttributes.set({
      kind: 'storedResult',
      id,
      name,
      untilAt,
      token,
      fingerprint,
      data,
      user,
      run,
      description,
    }),
  )
}

function recordOfClaim(
  { names, token, options, work }: Claim,
  data: string,
  untilAt: number,
  user: string,
): NewRecord {
  return {
    name: names[0]!,
    untilAt,
    token: token!,
    fingerprint: options.fingerprint!,
    data,
    user,
    run: work?.run ?? 0,
    description: work?.description ?? '',
  }
}
