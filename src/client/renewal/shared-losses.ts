import { type ClaimNotice, NoticeKind } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** The response to a renewal repeats this many of the newest losses. */
const LOSSES_MAX = 64
/** The places in the shared memory. */
const HAS_NEWS = 0
const NEWEST_KNOWN = 1
const FIRST_TOKEN = 2

export const SHARED_LOSSES_BYTES = (FIRST_TOKEN + LOSSES_MAX) * BigInt64Array.BYTES_PER_ELEMENT

/** Passes the claims that were taken by force from the background renewer to an owner whose blocked event loop reads no message. */
export class SharedLosses {
  readonly #places: BigInt64Array<SharedArrayBuffer>

  /** It uses the end of the memory of a lease. */
  constructor(memory: SharedArrayBuffer) {
    this.#places = new BigInt64Array(memory, memory.byteLength - SHARED_LOSSES_BYTES)
  }

  /** The thread calls this. Returns false if the owner may have missed a loss that these notices no longer contain. */
  publish(notices: readonly ClaimNotice[]): boolean {
    const tokens = lostTokensIn(notices).slice(-LOSSES_MAX)
    for (const [k, token] of tokens.entries()) Atomics.store(this.#places, FIRST_TOKEN + k, token)
    if (tokens.length > 0) Atomics.store(this.#places, HAS_NEWS, 1n)
    return tokens.length < LOSSES_MAX || tokens.includes(Atomics.load(this.#places, NEWEST_KNOWN))
  }

  /** The owner calls this. Returns undefined if nothing was published since the last call. The notices have no notes, and may be old. */
  take(): ClaimNotice[] | undefined {
    if (Atomics.exchange(this.#places, HAS_NEWS, 0n) === 0n) return undefined
    const tokens = Array.from({ length: LOSSES_MAX }, (_, k) => Atomics.load(this.#places, FIRST_TOKEN + k))
    return tokens.flatMap((token) =>
      token === 0n ? [] : { kind: NoticeKind.LOST, token: Number(token), note: '' },
    )
  }

  /** The owner calls this when it has received these notices in either way. */
  onKnown(notices: readonly ClaimNotice[]): void {
    const newest = lostTokensIn(notices).at(-1)
    if (newest !== undefined) Atomics.store(this.#places, NEWEST_KNOWN, newest)
  }
}

function lostTokensIn(notices: readonly ClaimNotice[]): bigint[] {
  return notices.filter(({ kind }) => kind === NoticeKind.LOST).map(({ token }) => BigInt(token))
}
