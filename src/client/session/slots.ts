/**
 * Assigns a slot and a seq to each request. A slot carries one request at a time, with seqs 1, 2, 3, … The
 * smallest free slot is taken first, which bounds what the cluster has to remember (as in NFSv4.1 sessions,
 * RFC 8881 §2.10.6).
 */
export class RequestSlots {
  /** A bitmap in which bit b of word w is set while slot 32 * w + b is free. */
  readonly #free: number[] = []
  /** The index of the first word of `#free` that may have a free slot. */
  #firstWord = 0
  /** The seq of the last request in each slot. Slot 0 belongs to the session itself. */
  readonly #seqs: number[] = [0]

  take(): { readonly slot: number; readonly seq: number } {
    const slot = this.#firstFree() ?? this.#seqs.push(0) - 1
    const seq = (this.#seqs[slot] ?? 0) + 1
    this.#seqs[slot] = seq
    return { slot, seq }
  }

  /** Frees a slot. Its request must have received all its replies. */
  give(slot: number): void {
    const word = slot >>> 5
    while (this.#free.length <= word) this.#free.push(0)
    this.#free[word]! |= 1 << (slot & 31)
    this.#firstWord = Math.min(this.#firstWord, word)
  }

  #firstFree(): number | undefined {
    for (; this.#firstWord < this.#free.length; this.#firstWord++) {
      const bits = this.#free[this.#firstWord]!
      if (bits === 0) continue
      const lowest = bits & -bits
      this.#free[this.#firstWord] = bits ^ lowest
      return this.#firstWord * 32 + 31 - Math.clz32(lowest)
    }
    return undefined
  }
}
