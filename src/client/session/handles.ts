import { LinkedList } from '../../collections/linked-list.js'
import { type AcquireRequest, type ClaimNotice, NoticeKind } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type LockkeeperError, LockLostError } from '../errors.js'
import type { HandleEntry, HeldClaim } from '../primitives/held.js'
import type { LeaseState } from '../renewal/lease.js'

/** Losses that are remembered: as many as there may be late replies. */
const LOSSES_MAX = 1_024

/** The handles of everything that one session holds. Several may share a token. */
export class Handles {
  readonly #live = new LinkedList<HandleEntry>()
  /** The claims that have an owner, by token. Only they can be entered again, and they keep the lock delay of the first request. */
  readonly #owned = new Map<number, { handleCount: number; readonly lockDelayMs: number }>()
  /** The note of each token that was taken by force: a repeated reply may grant what has been lost since. */
  readonly #losses = new Map<number, string>()

  /** Returns undefined if the claim is held, and the error if it was lost before the grant arrived. */
  add(
    held: HeldClaim,
    { upgradeToken: replaces, owner, lockDelayMs }: AcquireRequest,
  ): LockLostError | undefined {
    held.entry.lockDelayMs = owner === '' ? lockDelayMs : this.#enter(held.token, lockDelayMs)
    const loss = this.#lossOf(held)
    if (loss === undefined) this.#live.append(held.entry)
    else this.#leave(held.token)
    // Afterwards: a listener of the replaced handle may end the session, which must then end the new one.
    if (replaces > 0) this.#endToken(replaces, (base) => base.replaced())
    return loss
  }

  delete({ entry }: HeldClaim): void {
    if (!this.#live.has(entry)) return
    this.#live.remove(entry)
    this.#leave(entry.held.token)
  }

  hasSeveralOf(token: number): boolean {
    return (this.#owned.get(token)?.handleCount ?? 0) > 1
  }

  stateChanged(state: LeaseState): void {
    for (const held of this.#stillLive()) held.stateChanged(state)
  }

  onNotices(notices: readonly ClaimNotice[], onForced: (error: LockLostError) => void): void {
    for (const { kind, token, note } of notices) {
      if (kind === NoticeKind.RELEASE_REQUESTED) this.#releaseRequested(token, note)
      if (kind !== NoticeKind.LOST) continue
      this.#remember(token, note)
      this.#endToken(token, (held) => {
        const error = this.#lossOf(held)!
        held.end('lost', error)
        onForced(error)
      })
    }
  }

  /** The session is over. Returns the handles. */
  endAll(state: 'lost' | 'released', error: (held: HeldClaim) => LockkeeperError): HeldClaim[] {
    const all = [...this.#stillLive()]
    for (const held of all) this.delete(held)
    for (const held of all) held.end(state, error(held))
    return all
  }

  /** Returns the lock delay of the claim. */
  #enter(token: number, lockDelayMs: number): number {
    const claim = this.#owned.get(token) ?? { handleCount: 0, lockDelayMs }
    claim.handleCount++
    this.#owned.set(token, claim)
    return claim.lockDelayMs
  }

  #leave(token: number): void {
    const claim = this.#owned.get(token)
    if (claim !== undefined && --claim.handleCount === 0) this.#owned.delete(token)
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

  #lossOf(held: HeldClaim): LockLostError | undefined {
    const note = this.#losses.get(held.token)
    if (note === undefined) return undefined
    const reason = note === '' ? 'it was taken by force' : `it was taken by force: ${note}`
    return LockLostError.of(held, reason, note)
  }

  #remember(token: number, note: string): void {
    this.#losses.set(token, note)
    const [oldest] = this.#losses.keys()
    if (this.#losses.size > LOSSES_MAX) this.#losses.delete(oldest!)
  }
}
