/**
 * Converts the requests of operations that change state to commands, and the machine's replies to responses.
 * Unary calls and Attach streams share this code.
 */
import type { Command, CommandReply, Notice, Refused, RequestId } from '../../machine/commands/command.js'
import { refuse } from '../../machine/commands/refusals.js'
import {
  type ClaimNotice,
  type FinishRequest,
  NoticeKind,
  type ReleaseRequest,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type {
  OperationName,
  OperationRequests,
  OperationResponses,
  OperationResult,
} from '../../protocol/operations.js'
import { RefusalError, toRefusal } from '../../protocol/refusal.js'
import { toAcquire, toAcquireResponse } from './acquire-messages.js'
import { toRunSchedule } from './schedule-messages.js'

/** The reply to a command, after it has waited in a queue if it had to. */
export type FinalReply = Exclude<CommandReply, { kind: 'queued' }>

interface Conversion<Request, Response> {
  /** The session, key, slot and seq come from `numbers`. Those in the request are ignored. */
  readonly toCommand: (numbers: RequestId, request: Request) => Command | Refused
  /**
   * Returns undefined if the reply does not fit this operation, as when the slot has stored the reply to
   * another request.
   */
  readonly toResponse: (reply: FinalReply) => Response | undefined
}

const CONVERSIONS: {
  readonly [N in OperationName]: Conversion<OperationRequests[N], OperationResponses[N]>
} = {
  acquire: { toCommand: toAcquire, toResponse: toAcquireResponse },
  acquireAny: {
    toCommand: (numbers, request) => ({ ...request, op: 'acquireAny', ...numbers }),
    toResponse: (reply) => (reply.kind === 'grantedAny' ? { grants: [...reply.grants] } : undefined),
  },
  release: { toCommand: toRelease, toResponse: (reply) => emptyIf(reply, 'released') },
  cancel: {
    toCommand: (numbers) => ({ op: 'cancel', ...numbers }),
    toResponse: (reply) => emptyIf(reply, 'cancelled'),
  },
  keepAlive: {
    toCommand: ({ session, key }) => ({ op: 'keepAlive', session, key }),
    toResponse: (reply) => (reply.kind === 'renewed' ? { ttlMs: reply.ttlMs, notices: [] } : undefined),
  },
  closeSession: {
    toCommand: ({ session, key }) => ({ op: 'closeSession', session, key }),
    toResponse: (reply) => emptyIf(reply, 'closed'),
  },
  update: {
    toCommand: (numbers, { token, data }) => ({ op: 'update', ...numbers, token, data }),
    toResponse: (reply) => emptyIf(reply, 'done'),
  },
  downgrade: {
    toCommand: (numbers, { token }) => ({ op: 'downgrade', ...numbers, token }),
    toResponse: (reply) => emptyIf(reply, 'done'),
  },
  forceRelease: {
    toCommand: (numbers, { name, token, note }) => ({ op: 'forceRelease', ...numbers, name, token, note }),
    toResponse: toCount,
  },
  requestRelease: {
    toCommand: (numbers, { name, token, note }) => ({ op: 'requestRelease', ...numbers, name, token, note }),
    toResponse: toCount,
  },
  suspend: {
    toCommand: (numbers, { name, forMs, note }) => ({
      op: 'suspend',
      ...numbers,
      name,
      forMs: forMs === 0 ? undefined : forMs,
      note,
    }),
    toResponse: toCount,
  },
  resume: {
    toCommand: (numbers, { name, note }) => ({ op: 'resume', ...numbers, name, note }),
    toResponse: (reply) => emptyIf(reply, 'done'),
  },
  resize: {
    toCommand: (numbers, { name, capacity, unset }) => ({
      op: 'resize',
      ...numbers,
      name,
      capacity: unset && capacity === 0 ? undefined : capacity,
      unset,
    }),
    toResponse: (reply) => emptyIf(reply, 'done'),
  },
  finish: {
    toCommand: toFinish,
    toResponse: (reply) => (reply.kind === 'done' ? { recorded: reply.count > 0 } : undefined),
  },
  runSchedule: {
    toCommand: toRunSchedule,
    toResponse: (reply) =>
      reply.kind === 'runDue' ? { dueMs: reply.dueMs } : reply.kind === 'done' ? { dueMs: 0 } : undefined,
  },
  forgetSchedule: {
    toCommand: (numbers, { name }) => ({ op: 'forgetSchedule', ...numbers, name }),
    toResponse: (reply) => (reply.kind === 'done' ? { hostCount: reply.count } : undefined),
  },
  settle: {
    toCommand: (numbers, { key, note, result, notDone, token, ttlMs }) => ({
      op: 'settle',
      ...numbers,
      name: key,
      note,
      result,
      notDone,
      token,
      ttlMs,
    }),
    toResponse: (reply) => emptyIf(reply, 'done'),
  },
}

export const OPERATION_NAMES = Object.keys(CONVERSIONS) as readonly OperationName[]

export function toCommand<N extends OperationName>(
  name: N,
  numbers: RequestId,
  request: OperationRequests[N],
): Command | Refused {
  return CONVERSIONS[name].toCommand(numbers, request)
}

const OTHER_REPLY = refuse('STALE_REQUEST', 'another request had this slot and seq; use the next seq')

/** Converts a reply to the response of a unary call. @throws RefusalError */
export function toResponse<N extends OperationName>(name: N, reply: FinalReply): OperationResponses[N] {
  const response = CONVERSIONS[name].toResponse(reply)
  if (response === undefined) throw refusalIn(reply)
  return response
}

export function toResult(name: OperationName, reply: FinalReply): OperationResult {
  const value = CONVERSIONS[name].toResponse(reply)
  if (value !== undefined) return { $case: name, value } as OperationResult
  // No `RefusalError` is created, because capturing its stack is slow, and thousands of waits may end
  // together.
  return { $case: 'refusal', value: toRefusal(refusedOf(reply)) }
}

export function refusalIn(reply: FinalReply): RefusalError {
  return RefusalError.of(refusedOf(reply))
}

/**
 * A reply that is not itself a refusal belongs to another request with the same slot and seq, and becomes
 * `STALE_REQUEST`.
 */
function refusedOf(reply: FinalReply): Refused {
  return reply.kind === 'refused' ? reply : OTHER_REPLY
}

function toFinish({ session, key, slot, seq }: RequestId, request: FinishRequest): Command {
  const { key: name, run, result, notDone, ttlMs, afterSession, repeatable, fingerprint } = request
  return {
    op: 'finish',
    session,
    key,
    slot,
    seq,
    name,
    run,
    result,
    notDone,
    ttlMs,
    afterSession,
    repeatable,
    fingerprint,
    failed: request.failed ?? false,
    exitCode: request.exitCode,
    dropsResult: false,
  }
}

function toRelease({ session, key, slot, seq }: RequestId, request: ReleaseRequest): Command {
  const { token, successor, cooldownMs, result: data, resultTtlMs } = request
  // A result without a TTL is passed on for validation to refuse. If it were dropped silently, the work would
  // be done again.
  const result = data === '' && resultTtlMs === 0 ? undefined : { result: data, resultTtlMs }
  return { op: 'release', session, key, slot, seq, token, successor, cooldownMs, result, dropsResult: false }
}

function emptyIf(reply: FinalReply, kind: FinalReply['kind']): Record<string, never> | undefined {
  return reply.kind === kind ? {} : undefined
}

function toCount(reply: FinalReply): { count: number } | undefined {
  return reply.kind === 'done' ? { count: reply.count } : undefined
}

export function toClaimNotice({ kind, token, note }: Notice): ClaimNotice {
  return { kind: kind === 'lost' ? NoticeKind.LOST : NoticeKind.RELEASE_REQUESTED, token, note }
}
