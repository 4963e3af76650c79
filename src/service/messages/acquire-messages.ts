import type {
  AcquireOptions,
  Command,
  CommandReply,
  Mode,
  Refused,
  RequestId,
  WorkRun,
} from '../../machine/commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, isDefaultAcquireOptions } from '../../machine/commands/generated.js'
import { refuse } from '../../machine/commands/refusals.js'
import {
  type AcquireRequest,
  type AcquireResponse,
  ClaimMode,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { toOffer, toReport } from './schedule-messages.js'

const ONCE_IS_GONE = refuse(
  'INVALID',
  'the work was not started, because the mode CLAIM_MODE_ONCE does not record that work has begun; use CLAIM_MODE_WORK, or a client of 0.10.0 or later',
)

/** Copies field by field, because object spread on this path takes a quarter of a busy leader's CPU time. */
export function toAcquire(
  { session, key, slot, seq }: RequestId,
  request: AcquireRequest,
): Command | Refused {
  const { names, ifAvailable, label, data } = request
  const mode = toMode(request)
  if (mode === undefined) return { op: 'unknown' }
  const problem = checkFields(request)
  if (problem !== undefined) return problem
  const offer = request.mode === ClaimMode.SCHEDULE ? toOffer(request) : undefined
  if (offer !== undefined && 'code' in offer) return offer
  const waitMs = ifAvailable ? 0 : request.waitMs === 0 ? undefined : request.waitMs
  return {
    op: 'acquire',
    session,
    key,
    slot,
    seq,
    names,
    waitMs,
    label,
    data,
    mode,
    options: toOptions(request),
    work: request.mode === ClaimMode.WORK ? toWork(request) : undefined,
    offer,
  }
}

function toWork({ run = 0, ttlMs = 0, description = '', repeatable = false }: AcquireRequest): WorkRun {
  return { run, ttlMs, description, repeatable }
}

/**
 * Returns a shared constant if all options have their defaults, so that codecs and validation can skip them.
 */
function toOptions(request: AcquireRequest): AcquireOptions {
  const options: AcquireOptions = {
    owner: request.owner,
    reentrant: request.reentrant,
    priority: request.priority,
    steal: request.steal,
    upgradeToken: request.upgradeToken,
    lockDelayMs: request.lockDelayMs,
    minHoldMs: request.minHoldMs,
    fingerprint: request.mode === ClaimMode.WORK ? request.fingerprint : undefined,
    traceParent: request.traceParent,
  }
  return isDefaultAcquireOptions(options) ? DEFAULT_ACQUIRE_OPTIONS : options
}

/** Returns undefined for a mode that this version does not know. */
function toMode({ mode, permits, capacity }: AcquireRequest): Mode | undefined {
  switch (mode) {
    case ClaimMode.UNSPECIFIED:
    case ClaimMode.EXCLUSIVE:
    case ClaimMode.ONCE:
    case ClaimMode.WORK:
    case ClaimMode.SCHEDULE:
      return EXCLUSIVE
    case ClaimMode.SHARED:
      return { kind: 'shared' }
    case ClaimMode.PERMITS:
      return { kind: 'permits', permits, capacity }
    case ClaimMode.MEMBER:
      return { kind: 'member' }
    default:
      return undefined
  }
}

const EXCLUSIVE: Mode = { kind: 'exclusive' }

export function toAcquireResponse(reply: CommandReply): AcquireResponse | undefined {
  if (reply.kind === 'granted')
    return { token: reply.token, permitNumbers: [...(reply.permitNumbers ?? [])], storedResult: undefined }
  if (reply.kind === 'askAgain')
    return { token: 0, permitNumbers: [], storedResult: undefined, askAgain: true }
  if (reply.kind === 'began')
    return { token: reply.token, permitNumbers: [], storedResult: undefined, dueMs: reply.dueMs || undefined }
  if (reply.kind === 'reported')
    return { token: 0, permitNumbers: [], storedResult: undefined, report: toReport(reply) }
  if (reply.kind !== 'storedResult') return undefined
  return { token: 0, permitNumbers: [], storedResult: { token: reply.token, data: reply.data } }
}

/**
 * Refuses fields that the mode would ignore, because the caller probably expects the guarantees of another
 * mode.
 */
function checkFields(request: AcquireRequest): Refused | undefined {
  const { mode } = request
  if (mode === ClaimMode.ONCE) return ONCE_IS_GONE
  if (mode !== ClaimMode.PERMITS && (request.permits > 0 || request.capacity > 0))
    return needsMode(request.permits > 0 ? 'permits' : 'capacity', 'PERMITS')
  if (mode !== ClaimMode.SCHEDULE && request.schedule !== undefined) return needsMode('schedule', 'SCHEDULE')
  const field = mode === ClaimMode.WORK ? undefined : fieldOfWork(request)
  return field === undefined ? undefined : needsMode(field, 'WORK')
}

function fieldOfWork({
  mode,
  run,
  ttlMs,
  fingerprint,
  description,
  repeatable,
}: AcquireRequest): string | undefined {
  if (ttlMs) return 'ttl_ms'
  if (fingerprint) return 'fingerprint'
  if (description) return 'description'
  if (mode === ClaimMode.SCHEDULE) return undefined
  if (run) return 'run'
  return repeatable ? 'repeatable' : undefined
}

function needsMode(field: string, mode: string): Refused {
  return refuse(
    'INVALID',
    `nothing was granted, because ${field} has no effect in the mode of this request; set the mode CLAIM_MODE_${mode}, or leave the field out`,
  )
}
