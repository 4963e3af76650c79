import { checkText } from '../../machine/commands/fields.js'
import { LIMITS } from '../../machine/commands/limits.js'
import {
  type AnyMethod,
  METHODS,
  type RequestTo,
  type StreamingMethod,
  type UnaryMethod,
} from '../../protocol/methods.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller, ConnectedClient } from '../access/caller.js'
import { Permission } from '../access/permissions.js'
import type { EndAudit } from '../audit-log/audit.js'
import { keyCalls } from '../keys/key-calls.js'
import type { Undecoded } from '../messages/malformed.js'
import { encodedInStep } from '../requests/call-step.js'
import { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import { Watches } from '../watch/watches.js'
import { AccessCalls } from './access-calls.js'
import { Backups } from './backups.js'
import { BatchedRenewals } from './batched-renewals.js'
import { DebugCalls, type Diagnose } from './debug-calls.js'
import { Inspection, type PortsStatus } from './inspection.js'
import { MemberCalls } from './member-calls.js'
import { PolicyRequests } from './policy-requests.js'
import { ResultCalls } from './result-calls.js'
import { RevocationCalls } from './revocation-calls.js'
import { ScheduleCalls } from './schedule-calls.js'
import { WriteCalls } from './write-calls.js'

/**
 * Each handler resolves with its response, encoded or not. A response that may be large must be encoded: see
 * `encodedInStep`.
 */
type UnaryHandlers = {
  readonly [M in UnaryMethod]: (request: RequestTo<M>, caller: Caller) => Promise<unknown>
}
/** A handler makes each response only after `put` has written the previous one. */
type StreamingHandlers = {
  readonly [M in StreamingMethod]: (
    request: RequestTo<M>,
    caller: Caller,
    put: (response: unknown) => Promise<void>,
  ) => Promise<void>
}

/**
 * Routes every call except Attach to its handler, whatever the protocol. Every handler refuses a call by
 * rejecting with a `RefusalError`.
 */
export class CallTable {
  readonly #servedClients: ServedClients
  readonly #policyRequests: PolicyRequests
  readonly #unary: UnaryHandlers
  readonly #streaming: StreamingHandlers

  /** `randomKey` returns secret integers from 1 to 2^53 - 1. */
  constructor(
    servedClients: ServedClients,
    randomKey: () => number,
    portsStatus: () => PortsStatus,
    diagnose?: Diagnose,
  ) {
    this.#servedClients = servedClients
    const reads = new StateReads(servedClients)
    this.#policyRequests = new PolicyRequests(servedClients, reads)
    const watches = new Watches(servedClients, reads)
    const { watchKeys, watchFreed, ...unaryKeyCalls } = keyCalls(servedClients, reads, watches, randomKey)
    // The public fields of these objects are handlers, each named after its call.
    this.#unary = {
      ...new WriteCalls(servedClients, reads, randomKey).handlers,
      ...new Inspection(servedClients, reads, portsStatus),
      ...new ScheduleCalls(servedClients, reads),
      ...new ResultCalls(servedClients, reads),
      ...new MemberCalls(servedClients, reads),
      ...new AccessCalls(servedClients, reads),
      ...new RevocationCalls(servedClients, reads),
      ...new DebugCalls(servedClients, diagnose),
      ...new BatchedRenewals(servedClients),
      ...unaryKeyCalls,
    }
    this.#streaming = { ...watches, ...new Backups(servedClients, reads), watchKeys, watchFreed }
  }

  async call<M extends UnaryMethod>(
    method: M,
    decode: Undecoded<RequestTo<M>>,
    client: ConnectedClient,
  ): Promise<Buffer> {
    const response = await (method === 'setAccessPolicy'
      ? this.#policyRequests.admit(client, decode, (request) => this.#perform(method, request, client))
      : this.#perform(method, decode(), client))
    return Buffer.isBuffer(response) ? response : await this.#encoded(method, response, client)
  }

  /** Encodes in a step of the read queue, because the responses of hundreds of calls may be ready at once. */
  #encoded(method: UnaryMethod, response: unknown, client: ConnectedClient): Promise<Buffer> {
    const { readQueue } = this.#servedClients.context
    const definition = METHODS[method] as { responseSerialize: (response: unknown) => Buffer }
    return encodedInStep(readQueue, client, definition, () => response)
  }

  #perform<M extends UnaryMethod>(
    method: M,
    request: RequestTo<M>,
    client: ConnectedClient,
  ): Promise<unknown> {
    return audited(method, request, client, async () => {
      checkRequestNames(request)
      const caller = this.#callerOf(method, request, client)
      const response = await this.#unary[method](request, caller)
      caller.permission.assertChecked()
      return response
    })
  }

  async stream<M extends StreamingMethod>(
    method: M,
    request: RequestTo<M>,
    client: ConnectedClient,
    put: (response: unknown) => Promise<void>,
  ): Promise<void> {
    await audited(method, request, client, async () => {
      checkRequestNames(request)
      const caller = this.#callerOf(method, request, client)
      await this.#streaming[method](request, caller, (response) => {
        caller.permission.assertChecked()
        return put(response)
      })
    })
  }

  #callerOf<M extends AnyMethod>(method: M, request: RequestTo<M>, client: ConnectedClient): Caller {
    const { connection, principal, audit, remainingMs, onGone, onQueued } = client
    // For `setAccessPolicy`, `PolicyRequests` has already checked the rate.
    const tooMany =
      method === 'setAccessPolicy'
        ? undefined
        : this.#servedClients.rates.refusalOf(method, principal, request)
    if (tooMany !== undefined) throw tooMany
    const permission = Permission.for(method, request, principal, this.#servedClients.context)
    return { connection, principal, audit, remainingMs, onGone, onQueued, permission }
  }
}

function audited<T>(
  method: AnyMethod,
  request: object,
  { audit }: ConnectedClient,
  perform: () => Promise<T>,
): Promise<T> {
  return audit === undefined ? perform() : endedWith(audit(method, request), perform)
}

async function endedWith<T>(end: EndAudit, perform: () => Promise<T>): Promise<T> {
  try {
    const response = await perform()
    end('OK', response)
    return response
  } catch (error) {
    end(error instanceof RefusalError ? error.code : 'INTERNAL')
    throw error
  }
}

/** The request fields that are limited to the length of a name. */
const NAME_FIELDS = ['name', 'prefix', 'after', 'resource', 'user'] as const

/**
 * Throws a `RefusalError` for an invalid name. Reads need this check, because they bypass `validateCommand`
 * and keep their request in memory while they wait.
 */
function checkRequestNames(request: object): void {
  // A request to repeat an earlier run has its name inside `earlier`.
  const named = (request as { earlier?: object }).earlier ?? request
  for (const field of NAME_FIELDS) {
    const value = (named as Record<string, unknown>)[field]
    if (typeof value !== 'string') continue
    const refused = checkText(field, value, field === 'name' ? 1 : 0, LIMITS.nameBytesMax)
    if (refused !== undefined) throw RefusalError.of(refused)
  }
}
