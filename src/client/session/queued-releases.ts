import type { AcquireRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/**
 * Beyond this many queued releases, callers wait for the reply, so that releases cannot use up the session's
 * slots.
 */
const QUEUED_MAX = 1_024

interface QueuedRelease {
  readonly claim: AcquireRequest
  readonly answered: Promise<unknown>
  /**
   * The names of the acquires that wait for this release. Later acquires of these names must not overtake
   * them.
   */
  readonly heldBackNames: Set<string>
}

/**
 * Tracks the unanswered releases that no caller waits for. A later acquire can overtake a release that is
 * being retried. Most acquires then just wait in the queue; those that could be harmed are held back: see
 * `mustFollow`.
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

  /**
   * Resolves when the releases that `wanted` must follow are answered, or all releases if `wanted` is
   * omitted. Returns undefined if there are none.
   */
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

/**
 * True if overtaking the release could get `wanted` refused, or let it reenter or steal the released claim.
 */
function mustFollow(wanted: AcquireRequest, released: AcquireRequest): boolean {
  const { ifAvailable, steal, owner, mode, capacity, names } = wanted
  if (owner !== '' && owner === released.owner) return true
  const wouldWait =
    !ifAvailable && !steal && owner === '' && mode === released.mode && capacity === released.capacity
  return !wouldWait && released.names.some((name) => names.includes(name))
}
