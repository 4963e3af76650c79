import type { NodeId } from '../../../raft/index.js'
import { LockkeeperError, UnreachableError } from '../../../src/client/errors.js'
import type { LeaderView } from '../../../src/client/reading/operator.js'
import { nextIncarnationOf } from '../../../src/cluster/recovery/next-incarnation.js'
import { Rejoin, type RejoinOutcome } from '../../../src/cluster/recovery/rejoin.js'
import { numberOf } from '../../../src/platform/member-id.js'
import type { LeaderMethod, RequestTo } from '../../../src/protocol/methods.js'
import { addressOf, type ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import { CLUSTER_ID, peerAddressOf } from '../../../src/testing/simulated/simulated-transport.js'

export interface RepairsParts {
  readonly network: ClientNetwork
  /** The current leader. */
  readonly leader: () => NodeId | undefined
}

export type NextIncarnation = NonNullable<ReturnType<typeof nextIncarnationOf>>

const PAUSE_MS = 500
const QUESTION_MS = 2_000
const CHANGE_MS = 10_000

/**
 * What `lockkeeper serve` does for a node that has lost its disk, with the logic of `src/cluster/recovery`: the node restarts as its next
 * incarnation, and becomes a member.
 */
export class Repairs {
  readonly #parts: RepairsParts

  constructor(parts: RepairsParts) {
    this.#parts = parts
  }

  /** Resolves when a leader has listed the members. Rejects with a `CannotRejoinError`. */
  nextIncarnation(id: NodeId, process: Process): Promise<NextIncarnation> {
    const config = { id: numberOf(id), clusterId: CLUSTER_ID }
    return this.#untilAnswered(process, async () => nextIncarnationOf(config, await this.#members(process)))
  }

  /** Resolves with the outcome. */
  async rejoin(
    id: NodeId,
    votes: boolean,
    wasMember: () => boolean,
    process: Process,
  ): Promise<RejoinOutcome> {
    const operator = {
      members: () => this.#members(process),
      change: async <M extends LeaderMethod>(method: M, request: RequestTo<M>) => {
        await this.#ask(process, method, request, CHANGE_MS)
      },
    }
    const own = { id: numberOf(id), peer: peerAddressOf(id), client: addressOf(id) }
    const rejoining = new Rejoin(operator, own, { member: id, votes, wasMember })
    return await this.#untilAnswered(process, () => rejoining.step())
  }

  /** Tries again until there is a result. */
  async #untilAnswered<T>(process: Process, attempt: () => Promise<T | undefined>): Promise<T> {
    for (;;) {
      try {
        const result = await attempt()
        if (result !== undefined) return result
      } catch (error) {
        if (!(error instanceof LockkeeperError)) throw error
      }
      await new Promise<void>((resolve) => process.clock.after(PAUSE_MS, resolve))
    }
  }

  async #members(process: Process): Promise<LeaderView> {
    return (await this.#ask(process, 'listMembers', {}, QUESTION_MS)) as LeaderView
  }

  #ask(process: Process, method: LeaderMethod, request: unknown, timeoutMs: number): Promise<unknown> {
    const leader = this.#parts.leader()
    if (leader === undefined) return Promise.reject(new UnreachableError('nobody leads'))
    return this.#parts.network.call(process, addressOf(leader), method, request, timeoutMs)
  }
}
