import { type ClaimNotice, NoticeKind } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** The reply to a renewal lists at most this many of the newest lost claims. */
const LOSSES_MAX = 64
const HAS_NEWS = 0
const NEWEST_KNOWN = 1
const FIRST_TOKEN = 2

export const SHARED_LOSSES_BYTES = (FIRST_TOKEN + LOSSES_MAX) * BigInt64Array.BYTES_PER_ELEMENT

/**
 * Passes the tokens of force-released claims from the renewer thread to the main thread. It uses shared
 * memory, because a blocked event loop reads no messages.
 */
export class SharedLosses {
  readonly #places: BigInt64Array<SharedArrayBuffer>

  constructor(memory: SharedArrayBuffer) {
    this.#places = new BigInt64Array(memory, memory.byteLength - SHARED_LOSSES_BYTES)
  }

  /**
   * Stores the lost tokens for the main thread. Returns false if the list is full and may omit a loss that
   * the main thread has not seen.
   */
  publish(notices: readonly ClaimNotice[]): boolean {
    const tokens = lostTokensIn(notices).slice(-LOSSES_MAX)
    for (const [k, token] of tokens.entries()) Atomics.store(this.#places, FIRST_TOKEN + k, token)
    if (tokens.length > 0) Atomics.store(this.#places, HAS_NEWS, 1n)
    return tokens.length < LOSSES_MAX || tokens.includes(Atomics.load(this.#places, NEWEST_KNOWN))
  }

  /**
   * Returns the published losses to the main thread, or undefined if nothing was published since the last
   * call. They lack their notes, and may be repeats.
   */
  take(): ClaimNotice[] | undefined {
    if (Atomics.exchange(this.#places, HAS_NEWS, 0n) === 0n) return undefined
    const tokens = Array.from({ length: LOSSES_MAX }, (_, k) => Atomics.load(this.#places, FIRST_TOKEN + k))
    return tokens.flatMap((token) =>
      token === 0n ? [] : { kind: NoticeKind.LOST, token: Number(token), note: '' },
    )
  }

  /** Records the newest loss that the main thread has seen. */
  onKnown(notices: readonly ClaimNotice[]): void {
    const newest = lostTokensIn(notices).at(-1)
    if (newest !== undefined) Atomics.store(this.#places, NEWEST_KNOWN, newest)
  }
}

function lostTokensIn(notices: readonly ClaimNotice[]): bigint[] {
  return notices.filter(({ kind }) => kind === NoticeKind.LOST).map(({ token }) => BigInt(token))
}
