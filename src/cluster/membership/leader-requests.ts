import type { NodeId } from '../../../raft/index.js'
import type { Clock } from '../../platform/clock.js'
import { memberName } from '../../platform/member-id.js'
import type {
  MemberReply,
  MemberReplyItem,
  MemberRequest,
  MemberRequestItem,
} from '../../replica/ports/member-requests.js'
import type { Transport } from '../../replica/ports/transport.js'
import type { Replica } from '../../replica/replica.js'
import { ChangeRefused } from './change-refused.js'
import type { MembershipService } from './membership.js'
import type { PreferredLeader } from './preferred-leader.js'

export interface LeaderRequestsParts {
  readonly membership: MembershipService
  readonly preferredLeader: Pick<PreferredLeader, 'successor' | 'keepLeader'>
  readonly replica: Pick<Replica, 'status'>
  readonly transport: Pick<Transport, 'send' | 'connected'>
  readonly clock: Clock
  /**
   * The first request number. It is random, so that replies to an earlier process of this node match no
   * request.
   */
  readonly firstNumber: number
}

/** Limits the requests that this node has forwarded, and on the leader those that it is serving for peers. */
const PENDING_MAX = 64
/** After this long, a request or its reply is considered lost. */
const REPLY_MS = 10_000

/**
 * The reply above `PENDING_MAX`. It redirects to the leader instead of saying `BUSY`, so that an operator
 * gets through even if clients use up the limit with list requests.
 */
const TOO_MANY: MemberReply = {
  kind: 'refused',
  code: 'NOT_LEADER',
  message: `${PENDING_MAX} requests about the members are being forwarded; ask the leader directly`,
}

type Success = Exclude<MemberReply, { kind: 'refused' }>

/**
 * Forwards membership requests to the leader, because an operator behind a tunnel or load balancer can't
 * choose a node. The forwarding node has already authorized the request, and never retries it.
 */
export class LeaderRequests {
  readonly #parts: LeaderRequestsParts
  readonly #pending = new Map<
    number,
    { readonly leader: NodeId; readonly settle: (reply: MemberReply) => void }
  >()
  #nextNumber: number
  #serving = 0

  constructor(parts: LeaderRequestsParts) {
    this.#parts = parts
    this.#nextNumber = parts.firstNumber
  }

  /**
   * Resolves and rejects as the operations of `MembershipService` do. `kind` is the expected kind of reply.
   */
  async ask<Kind extends Success['kind']>(
    request: MemberRequest,
    kind: Kind,
  ): Promise<Extract<Success, { kind: Kind }>> {
    const { replica, transport } = this.#parts
    const { leader } = replica.status
    const reply = await (transport.connected().has(leader)
      ? this.#forward(leader, request)
      : this.#perform(request))
    if (reply.kind === kind) return reply as Extract<Success, { kind: Kind }>
    const { code, message } = reply.kind === 'refused' ? reply : noReply(leader)
    throw new ChangeRefused(code, message)
  }

  /** Rejects only because of a bug. */
  async onRequest(from: NodeId, { number, request }: MemberRequestItem): Promise<void> {
    this.#serving++
    const reply = this.#serving > PENDING_MAX ? TOO_MANY : await this.#perform(request)
    this.#serving--
    this.#parts.transport.send(from, { kind: 'member_reply', number, reply })
  }

  onReply(from: NodeId, { number, reply }: MemberReplyItem): void {
    const pending = this.#pending.get(number)
    if (pending?.leader === from) pending.settle(reply)
  }

  onDisconnected(peer: NodeId): void {
    for (const { leader, settle } of this.#pending.values()) if (leader === peer) settle(noReply(leader))
  }

  #forward(leader: NodeId, request: MemberRequest): Promise<MemberReply> {
    if (this.#pending.size >= PENDING_MAX) return Promise.resolve(TOO_MANY)
    const { transport, clock } = this.#parts
    const number = this.#nextNumber++
    return new Promise((resolve) => {
      const timeout = clock.after(REPLY_MS, () => settle(noReply(leader)))
      const settle = (reply: MemberReply): void => {
        timeout.cancel()
        this.#pending.delete(number)
        resolve(reply)
      }
      this.#pending.set(number, { leader, settle })
      transport.send(leader, { kind: 'member_request', number, request })
    })
  }

  /** If `to` is 0, this node chooses the new leader. */
  async #transfer(to: NodeId): Promise<NodeId> {
    const { membership, preferredLeader } = this.#parts
    const leader = await membership.transfer(to || (preferredLeader.successor() ?? 0))
    if (to === 0 || to === leader) preferredLeader.keepLeader()
    return leader
  }

  async #perform(request: MemberRequest): Promise<MemberReply> {
    const { membership } = this.#parts
    try {
      if (request.op === 'list') return { kind: 'listed', ...(await membership.list()) }
      const { op, id } = request
      if (op === 'transfer') return { kind: 'transferred', leader: await this.#transfer(id) }
      if (op === 'add' || op === 'update')
        await membership[op](id, { peer: request.peer, client: request.client })
      else await membership[op](id)
      return { kind: 'changed' }
    } catch (error) {
      if (!(error instanceof ChangeRefused)) throw error
      return { kind: 'refused', code: error.code, message: error.message }
    }
  }
}

function noReply(leader: NodeId): Extract<MemberReply, { kind: 'refused' }> {
  const message = `the leader, node ${memberName(leader)}, did not reply; a change may still take effect: see "lockkeeper members"`
  return { kind: 'refused', code: 'NO_LEADER', message }
}
