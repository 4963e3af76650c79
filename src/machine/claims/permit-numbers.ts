/** Permit numbers in one word. */
const BITS = 32
/** A word is one number: its index times this, plus its bits. */
const INDEX = 2 ** BITS
/** Empty words are dropped when they are more than this share: that copies all others. */
const EMPTY_SHARE_MAX = 1 / 4

/**
 * The permit numbers of a semaphore that are taken, as one bit each, so that the lowest free ones are found fast. Words without a taken number are
 * left out, so the memory depends on the permits that are held, not on the capacity.
 */
export class PermitNumbers {
  taken = 0
  /** In ascending order. */
  #words: number[] = []
  #emptyWords = 0
  /** The words with a lower index are full, so each of them is at the position of its index. */
  #firstIndex = 0

  get isUnused(): boolean {
    return this.taken === 0
  }

  /** Takes the lowest free ones. They are less than `taken` is afterwards, and so less than any capacity that allows them. */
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

  /** Takes these, after a restart. */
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

  /** Where the word with this index is, or would have to be inserted. */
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

/** The most words that are needed for this many permits: each may be in another one. */
export function wordsMax(permits: number, capacity: number): number {
  return Math.min(permits, Math.ceil(capacity / BITS))
}

function bitOf(permitNumber: number): number {
  return (1 << (permitNumber % BITS)) >>> 0
}

function isEmpty(word: number): boolean {
  return word >>> 0 === 0
}
