import type { NodeId } from '../../../../raft/index.js'
import { ChangeRefused } from '../../../../src/cluster/membership/change-refused.js'
import type { MembershipService } from '../../../../src/cluster/membership/membership.js'
import { addressOf } from '../../../../src/testing/simulated/client-network.js'
import { peerAddressOf } from '../../../../src/testing/simulated/simulated-transport.js'
import type { Cluster } from '../cluster.js'
import type { SyncMs } from '../site.js'
import type { VoterChange } from './conditions.js'

const RETRY_MS = 500

/** Changes the voters during the slow phase. A node that leaves is down from the start, so no holder has to move. */
export class ChangingVoters {
  readonly #change: VoterChange
  readonly #cluster: Cluster
  readonly #sleep: (ms: number) => Promise<void>
  readonly #follower: NodeId

  constructor(change: VoterChange, cluster: Cluster, sleep: (ms: number) => Promise<void>) {
    this.#change = change
    this.#cluster = cluster
    this.#sleep = sleep
    this.#follower = cluster.ids.findLast((id) => id !== cluster.leader!.id)!
  }

  /** Returns false if it must be called again, because the peers do not know the follower's disk yet. */
  prepare(): boolean {
    if (this.#change === 'removed') this.#cluster.crash(this.#follower)
    return this.#change !== 'rejoined' || this.#cluster.empty(this.#follower)
  }

  /** Resolves when the change is complete. A node that is added has a disk with `syncMs`. */
  async run(syncMs: SyncMs): Promise<void> {
    const cluster = this.#cluster
    if (this.#change === 'removed') return await this.#ask((membership) => membership.remove(this.#follower))
    if (this.#change === 'rejoined') {
      cluster.start(this.#follower)
      while (cluster.counts.rejoined === 0) await this.#sleep(RETRY_MS)
      return
    }
    const id = cluster.build()
    cluster.setSyncMs(id, syncMs)
    await this.#ask((membership) => membership.add(id, { peer: peerAddressOf(id), client: addressOf(id) }))
    await this.#ask((membership) => membership.promote(id))
  }

  /** Repeats a refused request, as the command line does. The phase limits the time. */
  async #ask(request: (membership: MembershipService) => Promise<void>): Promise<void> {
    for (; ; await this.#sleep(RETRY_MS)) {
      const { leader } = this.#cluster
      try {
        if (leader !== undefined) return await request(leader.membership)
      } catch (error) {
        if (!(error instanceof ChangeRefused)) throw error
      }
    }
  }
}
