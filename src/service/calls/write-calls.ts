import type { Command, Notice, RequestId, SessionId, Token } from '../../machine/commands/command.js'
import { SESSION_EXPIRED } from '../../machine/commands/refusals.js'
import {
  type EndSessionRequest,
  type KeepAliveRequest,
  LockkeeperService,
  type OpenSessionRequest,
  type SessionCredentials,
  type SetAccessPolicyRequest,
  type SetResultQuotaRequest,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { OperationName, OperationRequests, OperationResponses } from '../../protocol/operations.js'
import type { Caller } from '../access/caller.js'
import { principalOf } from '../access/client-identity.js'
import { boundKey } from '../access/session-key.js'
import { OPERATION_NAMES, refusalIn, toClaimNotice, toCommand, toResponse } from '../messages/operations.js'
import { toPolicy } from '../messages/policy-messages.js'
import { propose } from '../requests/proposal.js'
import { openingOf, resumptionOf } from '../requests/session-commands.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

type Handlers = {
  readonly [N in OperationName]: (request: OperationRequests[N], caller: Caller) => Promise<Buffer>
} & {
  readonly openSession: (request: OpenSessionRequest, caller: Caller) => Promise<Buffer>
  readonly endSession: (request: EndSessionRequest, caller: Caller) => Promise<Buffer>
  readonly setResultQuota: (request: SetResultQuotaRequest, caller: Caller) => Promise<Buffer>
  readonly setAccessPolicy: (request: SetAccessPolicyRequest, caller: Caller) => Promise<Buffer>
}

/** Handles the unary calls that change state. */
export class WriteCalls {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #randomKey: () => number

  /** `randomKey` returns secret integers from 1 to 2^53 - 1. */
  constructor(servedClients: ServedClients, reads: StateReads, randomKey: () => number) {
    this.#servedClients = servedClients
    this.#reads = reads
    this.#randomKey = randomKey
  }

  get handlers(): Handlers {
    const operations = OPERATION_NAMES.map((name) => [
      name,
      (request: OperationRequests[typeof name], caller: Caller) => this.#perform(name, request, caller),
    ])
    return {
      ...(Object.fromEntries(operations) as Handlers),
      openSession: (request, caller) => this.#openSession(request, caller),
      keepAlive: (request, caller) => this.#keepAlive(request, caller),
      endSession: (request, caller) => this.#endSession(request, caller),
      setResultQuota: (request, caller) => this.#setResultQuota(request, caller),
      setAccessPolicy: (request, caller) => this.#setAccessPolicy(request, caller),
    }
  }

  async #openSession(request: OpenSessionRequest, caller: Caller): Promise<Buffer> {
    const { ttlMs, label } = request
    const key = request.key === 0 ? this.#randomKey() : request.key
    const opening = openingOf({ key, ttlMs, label }, caller.principal)
    const { access } = this.#servedClients.context.replica.machine
    const isOperator = request.forInterventions && access.rules.mayIntervene(caller.principal)
    const command: Command = isOperator ? { ...opening, op: 'openOperator' } : opening
    const reply = await propose(this.#servedClients, caller, command)
    if (reply.kind !== 'opened') throw refusalIn(reply)
    const session = { id: reply.session, key }
    return LockkeeperService.openSession.responseSerialize({ session, ttlMs: reply.ttlMs })
  }

  async #endSession({ id }: EndSessionRequest, caller: Caller): Promise<Buffer> {
    await this.#reads.confirm(caller)
    const reply = await propose(this.#servedClients, caller, {
      op: 'endSession',
      id,
      by: principalOf(caller.principal),
    })
    if (reply.kind !== 'done') throw refusalIn(reply)
    return LockkeeperService.endSession.responseSerialize({ wasOpen: reply.count > 0 })
  }

  async #setResultQuota({ quotaBytes }: SetResultQuotaRequest, caller: Caller): Promise<Buffer> {
    await this.#reads.confirm(caller)
    const command: Command = { op: 'setResultQuota', quotaBytes, by: principalOf(caller.principal) }
    const reply = await propose(this.#servedClients, caller, command)
    if (reply.kind !== 'accepted') throw refusalIn(reply)
    return LockkeeperService.setResultQuota.responseSerialize({})
  }

  /** Needs no linearizable read, because `PolicyRequests` has already made one. */
  async #setAccessPolicy({ ifRevision, policy }: SetAccessPolicyRequest, caller: Caller): Promise<Buffer> {
    caller.permission.check()
    const by = principalOf(caller.principal)
    const command: Command = { op: 'setAccessPolicy', by, ifRevision, ...toPolicy(policy) }
    const reply = await propose(this.#servedClients, caller, command)
    if (reply.kind !== 'done') throw refusalIn(reply)
    return LockkeeperService.setAccessPolicy.responseSerialize({ revision: reply.count })
  }

  async #keepAlive(request: KeepAliveRequest, caller: Caller): Promise<Buffer> {
    return await this.#perform('keepAlive', request, caller, ({ ttlMs }) => ({
      ttlMs,
      notices: this.#noticesTo(request.session!.id).map(toClaimNotice),
    }))
  }

  #noticesTo(session: SessionId): readonly Notice[] {
    const { replica, attachments } = this.#servedClients.context
    const { sessions, claims } = replica.machine
    const isHeld = (token: Token): boolean => claims.withToken(token)?.session === session
    const losses = sessions.get(session)?.losses ?? []
    return [...losses, ...attachments.releaseRequests.next(session, isHeld)]
  }

  async #perform<N extends OperationName>(
    name: N,
    request: OperationRequests[N],
    caller: Caller,
    complete = (response: OperationResponses[N]) => response,
  ): Promise<Buffer> {
    if (request.session !== undefined) await this.#updateRoles(request.session, caller)
    const command = toCommand(name, numbersOf(request, caller), request)
    if (!('op' in command)) throw refusalIn(command)
    const encode = LockkeeperService[name].responseSerialize as (response: OperationResponses[N]) => Buffer
    return encode(complete(toResponse(name, await propose(this.#servedClients, caller, command))))
  }

  /**
   * Gives a session the current roles of its client's credential, which may have changed since it was opened.
   * If this node does not know the session yet, it first catches up by proposing a renewal.
   */
  async #updateRoles(session: SessionCredentials, caller: Caller): Promise<void> {
    const { replica } = this.#servedClients.context
    while (replica.machine.access.policy.isEnabled) {
      const isKnown = replica.machine.sessions.get(session.id) !== undefined
      const command = resumptionOf(session, caller.principal, replica.machine)
      if (isKnown && command.op === 'keepAlive') return
      const reply = await propose(this.#servedClients, caller, command)
      if (reply.kind === 'opened' && reply.session !== session.id) throw refusalIn(SESSION_EXPIRED)
      if (reply.kind !== 'opened' && reply.kind !== 'renewed') throw refusalIn(reply)
    }
  }
}

/** Slot and seq default to 0, because requests that renew or close a session have neither. */
function numbersOf(
  request: {
    readonly session: SessionCredentials | undefined
    readonly slot?: number
    readonly seq?: number
  },
  { principal }: Caller,
): RequestId {
  const { session, slot = 0, seq = 0 } = request
  return { session: session?.id ?? 0, key: boundKey(session?.key ?? 0, principal.name), slot, seq }
}
