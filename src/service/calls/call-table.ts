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

/** Resolves with the response, encoded or not. One that may be large must be encoded: see `encodedInStep`. */
type UnaryHandlers = {
  readonly [M in UnaryMethod]: (request: RequestTo<M>, caller: Caller) => Promise<unknown>
}
/** Each response is made when `put` has written the one before. */
type StreamingHandlers = {
  readonly [M in StreamingMethod]: (
    request: RequestTo<M>,
    caller: Caller,
    put: (response: unknown) => Promise<void>,
  ) => Promise<void>
}

/** The calls of the contract, all but Attach, whatever carries them. Each rejects with a `RefusalError`. */
export class CallTable {
  readonly #servedClients: ServedClients
  readonly #policyRequests: PolicyRequests
  readonly #unary: UnaryHandlers
  readonly #streaming: StreamingHandlers

  /** `randomKey` gives secrets from 1 to 2^53 - 1. */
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
    // The public fields of each are the handlers of the calls with their names.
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

  /** It encodes in a step that is measured, because the responses of hundreds of calls may be ready together. */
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
    // `PolicyRequests` has checked the rate already, before it decoded the request.
    const tooMany =
      method === 'setAccessPolicy'
        ? undefined
        : this.#servedClients.rates.refusalOf(method, principal, request)
    if (tooMany !== undefined) throw tooMany
    const permission = Permission.for(method, request, principal, this.#servedClients.context)
    return { connection, principal, audit, remainingMs, onGone, onQueued, permission }
  }
}

/** Tells the audit log, if there is one, how the call ends. */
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

/** The fields of reads that have a name, or the beginning of one. `user` has the name of a client, which is shorter. */
const NAME_FIELDS = ['name', 'prefix', 'after', 'resource', 'user'] as const

/** Reads have no command that `validateCommand` checks, and keep their request while they wait. Throws a `RefusalError`. */
function checkRequestNames(request: object): void {
  // A request for an earlier run has its name in that field.
  const named = (request as { earlier?: object }).earlier ?? request
  for (const field of NAME_FIELDS) {
    const value = (named as Record<string, unknown>)[field]
    if (typeof value !== 'string') continue
    const refused = checkText(field, value, field === 'name' ? 1 : 0, LIMITS.nameBytesMax)
    if (refused !== undefined) throw RefusalError.of(refused)
  }
}
