import type { AcquireRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** Further releases are awaited, so that a loop over many locks can't use up the slots of the session. */
const QUEUED_MAX = 1_024

interface QueuedRelease {
  readonly claim: AcquireRequest
  readonly answered: Promise<unknown>
  /** Acquires of these names wait for this release, and later ones must not pass them. */
  readonly heldBackNames: Set<string>
}

/**
 * The unanswered releases whose callers have gone on. A later request passes one that has to be repeated, after `BUSY` or a failover. Most
 * acquires then just wait in the queue of the name, so they are sent at once. The others are held back until the release is answered.
 */
export class QueuedReleases {
  readonly #all = new Set<QueuedRelease>()

  get isFull(): boolean {
    return this.#all.size >= QUEUED_MAX
  }

  add(claim: AcquireRequest, outcome: Promise<unknown>): void {
    const remove = (): boolean => this.#all.delete(release)
    const release = { claim, answered: outcome.then(remove, remove), heldBackNames: new Set<string>() }
    this.#all.add(release)
  }

  /** Resolves when the releases are answered that `wanted` must not pass, or all without it. Returns undefined if there are none. */
  aheadOf(wanted?: AcquireRequest): Promise<unknown> | undefined {
    if (this.#all.size === 0) return undefined
    const ahead: Promise<unknown>[] = []
    for (const { claim, answered, heldBackNames } of this.#all) {
      if (wanted && !mustFollow(wanted, claim) && !wanted.names.some((name) => heldBackNames.has(name)))
        continue
      ahead.push(answered)
      for (const name of wanted?.names ?? []) heldBackNames.add(name)
    }
    return ahead.length === 0 ? undefined : Promise.all(ahead)
  }
}

/** True if the released claim could get `wanted` refused, or if `wanted` could reenter or steal it. */
function mustFollow(wanted: AcquireRequest, released: AcquireRequest): boolean {
  const { ifAvailable, steal, owner, mode, capacity, names } = wanted
  if (owner !== '' && owner === released.owner) return true
  const wouldWait =
    !ifAvailable && !steal && owner === '' && mode === released.mode && capacity === released.capacity
  return !wouldWait && released.names.some((name) => names.includes(name))
}
