import { LinkedList } from '../../collections/linked-list.js'
import { type AcquireRequest, type ClaimNotice, NoticeKind } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type LockkeeperError, LockLostError } from '../errors.js'
import { hasEnded } from '../handles/handle-state.js'
import type { HandleEntry, HeldClaim } from '../handles/held-claim.js'
import type { LeaseState } from '../renewal/lease.js'

/** The number of lost tokens to remember, in case their grants arrive late. */
const LOSSES_MAX = 1_024

interface ClaimLoss {
  readonly errorOf: (held: HeldClaim) => LockLostError
  /** Releases one hold, if the cluster still counts the claim as held. */
  readonly free?: () => void
}

/** The handles of everything that one session holds. Several may share a token. */
export class Handles {
  readonly #live = new LinkedList<HandleEntry>()
  /**
   * The claims that have an owner, by token. Only such claims can be reentered. Reentering keeps the first
   * request's lock delay.
   */
  #owned: Map<number, { handleCount: number; readonly lockDelayMs: number }> | undefined
  /** The tokens of claims that this session has lost. A delayed reply may still report one as granted. */
  #losses: Map<number, ClaimLoss> | undefined

  /** Registers a new handle. Returns an error instead if its claim was lost before the grant arrived. */
  add(
    held: HeldClaim,
    { upgradeToken: replaces, owner, lockDelayMs }: AcquireRequest,
    nowMs: number,
  ): LockLostError | undefined {
    held.entry.lockDelayMs = owner === '' ? lockDelayMs : this.#enter(held.token, lockDelayMs)
    held.entry.grantedMs = nowMs
    const loss = this.#losses?.get(held.token)
    if (loss === undefined) {
      this.#live.append(held.entry)
      held.onHeld()
    } else {
      this.#leave(held.token)
      loss.free?.()
    }
    // End the replaced handle last: its listener may end the session, which must then find the new handle.
    if (replaces > 0) this.#endToken(replaces, (base) => base.replaced())
    return loss?.errorOf(held)
  }

  delete({ entry }: HeldClaim): void {
    if (!this.#live.has(entry)) return
    this.#live.remove(entry)
    this.#leave(entry.held.token)
  }

  get isEmpty(): boolean {
    return this.#live.oldest === undefined
  }

  hasSeveralOf(token: number): boolean {
    return (this.#owned?.get(token)?.handleCount ?? 0) > 1
  }

  stateChanged(state: LeaseState): void {
    for (const held of this.#stillLive()) if (!hasEnded(held.handleState)) held.stateChanged(state)
  }

  onNotices(notices: readonly ClaimNotice[], onForced: (error: LockLostError) => void): void {
    for (const { kind, token, note } of notices) {
      if (kind === NoticeKind.RELEASE_REQUESTED) this.#releaseRequested(token, note)
      // Nodes repeat their notices of losses, so skip the known ones.
      if (kind !== NoticeKind.LOST || this.#losses?.has(token)) continue
      const reason = note === '' ? 'it was taken by force' : `it was taken by force: ${note}`
      const errorOf = (held: HeldClaim): LockLostError => LockLostError.of(held, reason, note)
      this.#remember(token, { errorOf })
      this.#endToken(token, (held) => {
        const error = errorOf(held)
        held.transition('lose', error)
        onForced(error)
      })
    }
  }

  of(held: HeldClaim): HeldClaim[] {
    return this.hasSeveralOf(held.token) ? [...this.#stillLive(held.token)] : [held]
  }

  /** Gives up this handle's claim, and ends all handles of that claim as lost. */
  lose(held: HeldClaim, loss: Required<ClaimLoss>): void {
    const all = this.of(held)
    this.#remember(held.token, loss)
    // Notify the listeners only after this loop, because they may close the session.
    for (const each of all) {
      this.delete(each)
      if (!each.isReleasing) loss.free()
    }
    for (const each of all) each.transition('lose', loss.errorOf(each))
  }

  get all(): HeldClaim[] {
    return [...this.#stillLive()]
  }

  checkLimits(): void {
    for (const held of this.#stillLive()) held.checkLimit()
  }

  /**
   * Returns the earliest grant time of each of these names that the session holds. Memberships do not count.
   */
  grantTimes(names: Pick<ReadonlySet<string>, 'has'>): Map<string, number> {
    const times = new Map<string, number>()
    for (const held of this.#stillLive())
      for (const name of held.isMember ? [] : held.names)
        if (names.has(name) && !times.has(name)) times.set(name, held.entry.grantedMs)
    return times
  }

  endAll(event: 'lose' | 'close', error: (held: HeldClaim) => LockkeeperError): void {
    const { all } = this
    for (const held of all) this.delete(held)
    for (const held of all) held.transition(event, error(held))
  }

  /** Counts one more handle of the claim, and returns the claim's lock delay. */
  #enter(token: number, lockDelayMs: number): number {
    this.#owned ??= new Map()
    const claim = this.#owned.get(token) ?? { handleCount: 0, lockDelayMs }
    claim.handleCount++
    this.#owned.set(token, claim)
    return claim.lockDelayMs
  }

  #leave(token: number): void {
    const claim = this.#owned?.get(token)
    if (claim !== undefined && --claim.handleCount === 0) this.#owned?.delete(token)
  }

  /** The live handles, or only those with `token`. Skips a handle that a listener has released meanwhile. */
  *#stillLive(token?: number): Generator<HeldClaim, void> {
    const entries: HandleEntry[] = []
    for (let entry = this.#live.oldest; entry !== undefined; entry = entry.next)
      if (token === undefined || entry.held.token === token) entries.push(entry)
    for (const entry of entries) if (this.#live.has(entry)) yield entry.held
  }

  #endToken(token: number, end: (held: HeldClaim) => void): void {
    for (const held of this.#stillLive(token)) {
      this.delete(held)
      end(held)
    }
  }

  #releaseRequested(token: number, note: string): void {
    for (const held of this.#stillLive(token)) held.releaseRequested(note)
  }

  #remember(token: number, loss: ClaimLoss): void {
    this.#losses ??= new Map()
    this.#losses.set(token, loss)
    const [oldest] = this.#losses.keys()
    if (this.#losses.size > LOSSES_MAX) this.#losses.delete(oldest!)
  }
}
