import { type ClaimNotice, NoticeKind } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type LockkeeperError, LockLostError } from '../errors.js'
import type { HeldClaim } from '../primitives/held.js'
import type { LeaseState } from '../renewal/lease.js'

/** Losses that are remembered: as many as there may be late replies. */
const LOSSES_MAX = 1_024

/** The handles of everything that one session holds. Several may share a token. */
export class Handles {
  readonly #live = new Set<HeldClaim>()
  /** The note of each token that was taken by force: a repeated reply may grant what has been lost since. */
  readonly #losses = new Map<number, string>()

  /**
   * Returns undefined if the claim is held, and the error if it was lost before the grant arrived.
   *
   * @param replaces the token that it replaces; 0: none
   */
  add(held: HeldClaim, replaces: number): LockLostError | undefined {
    if (replaces > 0) this.#endToken(replaces, (base) => base.replaced())
    const loss = this.#lossOf(held)
    if (loss === undefined) this.#live.add(held)
    return loss
  }

  delete(held: HeldClaim): void {
    this.#live.delete(held)
  }

  stateChanged(state: LeaseState): void {
    for (const held of this.#live) held.stateChanged(state)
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

  /** The session is over. */
  endAll(state: 'lost' | 'released', error: (held: HeldClaim) => LockkeeperError): void {
    const all = [...this.#live]
    this.#live.clear()
    for (const held of all) held.end(state, error(held))
  }

  #endToken(token: number, end: (held: HeldClaim) => void): void {
    for (const held of this.#live) {
      if (held.token !== token) continue
      this.#live.delete(held)
      end(held)
    }
  }

  #releaseRequested(token: number, note: string): void {
    for (const held of this.#live) if (held.token === token) held.releaseRequested(note)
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
