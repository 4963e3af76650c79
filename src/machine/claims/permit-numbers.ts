/** The number of permits in one word of the bitmap. */
const BITS = 32
/** A word and its index are packed into one number, as `index * INDEX + bits`. */
const INDEX = 2 ** BITS
/**
 * Empty words are dropped only when they exceed this share of all words, because dropping them copies the
 * array.
 */
const EMPTY_SHARE_MAX = 1 / 4

/**
 * A sparse bitmap of the permit numbers that are taken in a semaphore. Empty words are left out, so its
 * memory depends on the held permits and not on the capacity.
 */
export class PermitNumbers {
  taken = 0
  #words: number[] = []
  #emptyWords = 0
  /** All words below this index are full, so their position in `#words` equals their index. */
  #firstIndex = 0

  get isUnused(): boolean {
    return this.taken === 0
  }

  /**
   * Takes the lowest free numbers. Each is less than the new value of `taken`, and therefore within the
   * capacity.
   */
  take(count: number): readonly number[] {
    const permitNumbers: number[] = []
    while (permitNumbers.length < count) {
      const index = this.#firstIndex
      const open = ~(this.#hasAt(index, index) ? this.#words[index]! : 0)
      if (open === 0) this.#firstIndex++
      else permitNumbers.push(this.#mark(index * BITS + BITS - 1 - Math.clz32(open & -open)))
    }
    return permitNumbers
  }

  occupy(permitNumbers: readonly number[]): void {
    for (const permitNumber of permitNumbers) this.#mark(permitNumber)
  }

  giveBack(permitNumbers: readonly number[]): void {
    for (const permitNumber of permitNumbers) {
      const index = Math.floor(permitNumber / BITS)
      const position = this.#positionOf(index)
      this.#words[position]! -= bitOf(permitNumber)
      if (isEmpty(this.#words[position]!)) this.#emptyWords++
      this.#firstIndex = Math.min(this.#firstIndex, index)
    }
    this.taken -= permitNumbers.length
    if (this.#emptyWords <= EMPTY_SHARE_MAX * this.#words.length) return
    this.#words = this.#words.filter((word) => !isEmpty(word))
    this.#emptyWords = 0
  }

  #mark(permitNumber: number): number {
    const index = Math.floor(permitNumber / BITS)
    const position = this.#positionOf(index)
    if (!this.#hasAt(position, index)) this.#words.splice(position, 0, index * INDEX)
    else if (isEmpty(this.#words[position]!)) this.#emptyWords--
    this.#words[position]! += bitOf(permitNumber)
    this.taken++
    return permitNumber
  }

  #hasAt(position: number, index: number): boolean {
    return position < this.#words.length && Math.floor(this.#words[position]! / INDEX) === index
  }

  /** Returns the position of the word with this index, or the position at which to insert it. */
  #positionOf(index: number): number {
    if (index <= this.#firstIndex) return index
    let low = this.#firstIndex
    let high = this.#words.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#words[middle]! < index * INDEX) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** The most words that this many permits can occupy, which is when each is in a different word. */
export function wordsMax(permits: number, capacity: number): number {
  return Math.min(permits, Math.ceil(capacity / BITS))
}

function bitOf(permitNumber: number): number {
  return (1 << (permitNumber % BITS)) >>> 0
}

function isEmpty(word: number): boolean {
  return word >>> 0 === 0
}
