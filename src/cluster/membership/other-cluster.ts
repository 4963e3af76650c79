import type { Clock } from '../../platform/clock.js'

/** A node of another cluster is met far more often than this, for as long as it runs. */
const REMEMBERED_MS = 60_000

interface ClusterIdentity {
  readonly clusterId: string
  /** It is 0 while it is not known. */
  readonly foundingId: number
}

/** Knows whether this node has met another cluster of its name. That is only reported, since a stray node must not stop a real cluster. */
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

  /** Returns whether the node that was met belongs to such a cluster. */
  onMet({ clusterId, foundingId }: ClusterIdentity): boolean {
    const own = this.#own()
    const areKnown = foundingId !== 0 && own.foundingId !== 0
    const isOther = clusterId === own.clusterId && areKnown && foundingId !== own.foundingId
    if (isOther) this.#metAtMs = this.#clock.nowMs()
    return isOther
  }
}
