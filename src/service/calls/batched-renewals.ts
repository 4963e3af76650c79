import type { RenewedSession } from '../../machine/commands/command.js'
import { checkCount } from '../../machine/commands/fields.js'
import { LIMITS } from '../../machine/commands/limits.js'
import {
  type KeepAliveSessionsRequest,
  LockkeeperService,
  type SessionCredentials,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { boundKey } from '../access/session-key.js'
import { propose } from '../requests/proposal.js'
import { resumptionOf } from '../requests/session-commands.js'
import type { ServedClients } from '../served-clients.js'

/** The most role updates that one call proposes at a time. Each counts as an open call of the node. */
const SINGLES_AT_ONCE = 100

export class BatchedRenewals {
  readonly #servedClients: ServedClients

  constructor(servedClients: ServedClients) {
    this.#servedClients = servedClients
  }

  readonly keepAliveSessions = async (
    { sessions }: KeepAliveSessionsRequest,
    caller: Caller,
  ): Promise<Buffer> => {
    const wrongCount = checkCount('sessions', sessions.length, 1, LIMITS.renewalsMax)
    if (wrongCount !== undefined) throw RefusalError.of(wrongCount)
    const { name } = caller.principal
    // An id of 0 would make the whole command invalid, so it is replaced by an id that no session has.
    const bound = sessions.map(({ id, key }) => ({
      session: id || Number.MAX_SAFE_INTEGER,
      key: boundKey(key, name),
    }))
    const ttlMs = await this.#renew(bound, caller)
    const renewed = sessions.filter((_, k) => ttlMs[k] !== 0)
    if (renewed.length < sessions.length) this.#auditForeign(bound, caller)
    await this.#updateRoles(renewed, caller)
    const idsWithNotices = renewed.map(({ id }) => id).filter((id) => this.#hasNotices(id))
    return LockkeeperService.keepAliveSessions.responseSerialize({ ttlMs, idsWithNotices })
  }

  /** Resolves with the TTL of each session, or 0 for one that was not renewed. */
  async #renew(sessions: readonly RenewedSession[], caller: Caller): Promise<number[]> {
    const reply = await propose(this.#servedClients, caller, { op: 'keepAliveSessions', sessions })
    if (reply.kind === 'refused') throw RefusalError.of(reply)
    if (reply.kind !== 'renewedEach') throw new Error(`a batched renewal got the reply '${reply.kind}'`)
    return [...reply.ttlsMs]
  }

  /**
   * Gives the sessions the current roles of the caller's credential, as `KeepAlive` does. Call it after the
   * renewal, when this node knows all the sessions.
   */
  async #updateRoles(sessions: readonly SessionCredentials[], caller: Caller): Promise<void> {
    const { replica } = this.#servedClients.context
    if (!replica.machine.access.policy.isEnabled) return
    const { roles } = caller.principal
    const outdated = sessions.filter(({ id }) => {
      const known = replica.machine.sessions.get(id)?.principal.roles ?? roles
      return known.length !== roles.length || known.some((role, k) => role !== roles[k])
    })
    await inGroups(outdated, (session) =>
      propose(this.#servedClients, caller, resumptionOf(session, caller.principal, replica.machine)),
    )
  }

  #auditForeign(bound: readonly RenewedSession[], { audit }: Caller): void {
    const { sessions } = this.#servedClients.context.replica.machine
    if (bound.some(({ session, key }) => (sessions.get(session)?.key ?? key) !== key))
      audit?.('keepAliveSessions', {})('SESSION_FOREIGN')
  }

  #hasNotices(id: number): boolean {
    const { replica, attachments } = this.#servedClients.context
    return (replica.machine.sessions.get(id)?.losses.length ?? 0) > 0 || attachments.releaseRequests.has(id)
  }
}

async function inGroups<Item>(
  items: readonly Item[],
  perform: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (let from = 0; from < items.length; from += SINGLES_AT_ONCE)
    await Promise.all(items.slice(from, from + SINGLES_AT_ONCE).map(perform))
}
