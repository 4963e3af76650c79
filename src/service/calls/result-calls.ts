import type { UserUsage } from '../../machine/access/user-usage.js'
import type { Command } from '../../machine/commands/command.js'
import type { DoneKeysPage } from '../../machine/once/forgetting.js'
import {
  type ForgetResultsRequest,
  type ForgetResultsResponse,
  type ListResultUsersRequest,
  LockkeeperService,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { principalOf } from '../access/client-identity.js'
import { refusalIn } from '../messages/operations.js'
import { propose } from '../requests/proposal.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

const USERS_SHOWN_MAX = 10
const NOTHING = Buffer.alloc(0)

/** Handles the calls with which an operator finds out who has stored results, and deletes them. */
export class ResultCalls {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  readonly listResultUsers = (_: ListResultUsersRequest, caller: Caller): Promise<Buffer> =>
    this.#reads.read(caller, () => {
      const { sessions, access } = this.#servedClients.context.replica.machine
      const isAdmin = access.rules.authorize(caller.principal, 'admin', '').isAllowed
      const own = sessions.usages.get(caller.principal.name)
      const users = largest(isAdmin ? sessions.usages.values() : own ? [own] : []).map(
        ({ user, results, resultBytes }) => ({ user, count: results, usedBytes: resultBytes }),
      )
      return LockkeeperService.listResultUsers.responseSerialize({ users, othersHidden: !isAdmin })
    })

  readonly forgetResults = async (
    request: ForgetResultsRequest,
    caller: Caller,
  ): Promise<ForgetResultsResponse> => {
    if (request.prefix === '')
      throw new RefusalError('INVALID', 'prefix is empty; give the beginning of the keys')
    if (request.confirmed && request.upTo === 0)
      throw new RefusalError(
        'INVALID',
        'confirmed needs up_to; count the keys first, and send the up_to of that reply',
      )
    const { keys, next, upTo } = await this.#find(request, caller)
    if (!request.confirmed || keys.length === 0) return { count: keys.length, next, upTo }
    const command: Command = { op: 'forgetResults', keys, upTo, by: principalOf(caller.principal) }
    const reply = await propose(this.#servedClients, caller, command)
    if (reply.kind !== 'done') throw refusalIn(reply)
    return { count: reply.count, next, upTo }
  }

  async #find(request: ForgetResultsRequest, caller: Caller): Promise<DoneKeysPage & { upTo: number }> {
    let found!: DoneKeysPage & { upTo: number }
    await this.#reads.read(caller, () => {
      const { machine } = this.#servedClients.context.replica
      const upTo = request.upTo || machine.claims.nextId - 1
      found = { ...machine.doneKeys({ ...request, upTo, principal: caller.principal }), upTo }
      return NOTHING
    })
    return found
  }
}

/**
 * Returns the users with the most result bytes. There may be many users, so only the top few are ever sorted.
 */
function largest(usages: Iterable<Readonly<UserUsage>>): Readonly<UserUsage>[] {
  const shown: Readonly<UserUsage>[] = []
  for (const usage of usages) {
    if (usage.resultBytes <= (shown[USERS_SHOWN_MAX - 1]?.resultBytes ?? 0)) continue
    shown.push(usage)
    shown.sort((a, b) => b.resultBytes - a.resultBytes || (a.user < b.user ? -1 : 1)).splice(USERS_SHOWN_MAX)
  }
  return shown
}
