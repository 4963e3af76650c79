import type { Clock } from '../../platform/clock.js'

/**
 * How long a contact with another cluster is remembered. While that cluster runs, contacts are far more
 * frequent.
 */
const REMEMBERED_MS = 60_000

interface ClusterIdentity {
  readonly clusterId: string
  /** The founding id, or 0 while it is not known. */
  readonly foundingId: number
}

/**
 * Remembers whether this node has met another cluster with the same name. The node reports this but keeps
 * running, because a stray node must not stop a real cluster.
 */
export class OtherCluster {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #own: () => ClusterIdentity
  #metAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'nowMs'>, own: () => ClusterIdentity) {
    this.#clock = clock
    this.#own = own
  }

  get wasMetRecently(): boolean {
    return this.#clock.nowMs() - this.#metAtMs < REMEMBERED_MS
  }

  onMet({ clusterId, foundingId }: ClusterIdentity): boolean {
    const own = this.#own()
    const areKnown = foundingId !== 0 && own.foundingId !== 0
    const isOther = clusterId === own.clusterId && areKnown && foundingId !== own.foundingId
    if (isOther) this.#metAtMs = this.#clock.nowMs()
    return isOther
  }
}
