import { ChangeRefused } from '../../cluster/membership/change-refused.js'
import { checkAddresses } from '../../cluster/membership/check-addresses.js'
import type { LeaderRequests } from '../../cluster/membership/leader-requests.js'
import {
  type AddMemberRequest,
  type AddMemberResponse,
  type ListMembersRequest,
  type ListMembersResponse,
  LockkeeperService,
  type PromoteMemberRequest,
  type PromoteMemberResponse,
  type RemoveMemberRequest,
  type RemoveMemberResponse,
  type TransferLeadershipRequest,
  type TransferLeadershipResponse,
  type UpdateMemberRequest,
  type UpdateMemberResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { MemberList } from '../../replica/ports/member-requests.js'
import type { Caller } from '../access/caller.js'
import { encodedInStep } from '../requests/call-step.js'
import type { StateReads } from '../requests/state-reads.js'
import { TimedCall } from '../requests/timed-call.js'
import type { ServedClients } from '../served-clients.js'
import { revokeWithRemoval } from './revocation-calls.js'

/** The longest that a call waits for its change. */
const CHANGE_TIMEOUT_MS = 60_000

export class MemberCalls {
  readonly #servedClients: ServedClients
  readonly #leader: LeaderRequests
  readonly #reads: StateReads
  #listsAsked = 0
  /**
   * The newest member list that has arrived. It is shared, so that thousands of waiting calls don't each keep
   * a copy.
   */
  #newest: { readonly number: number; readonly list: MemberList } | undefined

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#leader = servedClients.context.leaderRequests
    this.#reads = reads
  }

  readonly addMember = async (request: AddMemberRequest, caller: Caller): Promise<AddMemberResponse> => {
    await this.#change(caller, () => this.#setAddresses('add', request))
    return {}
  }

  readonly updateMember = async (
    request: UpdateMemberRequest,
    caller: Caller,
  ): Promise<UpdateMemberResponse> => {
    await this.#change(caller, () => this.#setAddresses('update', request))
    return {}
  }

  readonly promoteMember = async (
    { id }: PromoteMemberRequest,
    caller: Caller,
  ): Promise<PromoteMemberResponse> => {
    await this.#change(caller, () => this.#leader.ask({ op: 'promote', id }, 'changed'))
    return {}
  }

  readonly removeMember = async (
    request: RemoveMemberRequest,
    caller: Caller,
  ): Promise<RemoveMemberResponse> => {
    await this.#change(caller, async () => {
      await revokeWithRemoval(this.#servedClients, caller, request)
      await this.#leader.ask({ op: 'remove', id: request.id }, 'changed')
    })
    return {}
  }

  readonly transferLeadership = async (
    { id }: TransferLeadershipRequest,
    caller: Caller,
  ): Promise<TransferLeadershipResponse> => {
    const { leader } = await this.#change(caller, () =>
      this.#leader.ask({ op: 'transfer', id }, 'transferred'),
    )
    return { leaderId: leader }
  }

  readonly listMembers = async (_: ListMembersRequest, caller: Caller): Promise<Buffer> => {
    caller.permission.check()
    await this.#within(caller, () => this.#refreshList())
    const { readQueue } = this.#servedClients.context
    return await encodedInStep(readQueue, caller, LockkeeperService.listMembers, () => this.#listFor(caller))
  }

  async #refreshList(): Promise<void> {
    const number = ++this.#listsAsked
    const list = await this.#leader.ask({ op: 'list' }, 'listed')
    if (number > (this.#newest?.number ?? 0)) this.#newest = { number, list }
  }

  #listFor({ permission }: Caller): ListMembersResponse {
    // Check again, because the policy may have changed while the list was fetched.
    permission.check()
    const { leader, lastIndex, members, changing } = this.#newest!.list
    return {
      clusterId: this.#servedClients.context.clusterId,
      leaderId: leader,
      lastIndex,
      changing,
      members: members.map(({ id, peer, client, isVoter, match, connected }) => ({
        id,
        peerAddress: peer,
        clientAddress: client,
        voter: isVoter,
        matchIndex: match,
        connected,
      })),
    }
  }

  /**
   * Checks the addresses before forwarding them, so that oversized ones can't fill the connection to the
   * leader.
   */
  async #setAddresses(
    op: 'add' | 'update',
    { id, peerAddress: peer, clientAddress: client }: AddMemberRequest,
  ): Promise<void> {
    checkAddresses(id, { peer, client }, [])
    await this.#leader.ask({ op, id, peer, client }, 'changed')
  }

  /**
   * Checks the permission after a linearizable read, and makes the change. Without access control, the leader
   * skips the read, so that members can be changed when nothing else works. A follower can't skip it, because
   * it may not know yet that access control is on.
   */
  async #change<T>(caller: Caller, change: () => Promise<T>): Promise<T> {
    const { machine, status } = this.#servedClients.context.replica
    if (machine.access.policy.isEnabled || status.role !== 'leader') await this.#reads.confirm(caller)
    else caller.permission.check()
    return await this.#within(caller, change)
  }

  /**
   * Waits for `change`, but refuses the call shortly before the caller's deadline. A change that has begun
   * continues without the caller.
   */
  #within<T>(caller: Caller, change: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const call = new TimedCall(this.#servedClients, caller, CHANGE_TIMEOUT_MS, notCommittedYet, reject)
      change().then(
        (result) => {
          call.end()
          resolve(result)
        },
        (error: unknown) => {
          call.end()
          reject(error instanceof ChangeRefused ? this.#refusalOf(error) : error)
        },
      )
    })
  }

  #refusalOf({ code, message }: ChangeRefused): RefusalError {
    const { leaderId, members } = this.#servedClients.topology()
    const leader = code === 'NOT_LEADER' ? members.find(({ id }) => id === leaderId) : undefined
    return new RefusalError(code, message, leader?.clientAddress)
  }
}

function notCommittedYet(waitedMs: number): RefusalError {
  const within = `within ${Math.round(waitedMs)} ms`
  return new RefusalError(
    'TIMEOUT',
    `not committed ${within}, and still in progress: see the list of members, and whether a majority of them runs`,
  )
}
