/**
 * A queue whose `push` and `shift` take constant time. An array would not do: `shift` on a long array moves
 * all its items.
 */
export class Fifo<Item> {
  #head: FifoEntry<Item> | undefined
  #tail: FifoEntry<Item> | undefined

  get first(): Item | undefined {
    return this.#head?.item
  }

  push(item: Item): void {
    const entry: FifoEntry<Item> = { item, next: undefined }
    if (this.#tail === undefined) this.#head = entry
    else this.#tail.next = entry
    this.#tail = entry
  }

  shift(): Item | undefined {
    const head = this.#head
    if (head === undefined) return undefined
    this.#head = head.next
    // Unlink the entry: as garbage in the old generation, it would keep all later entries alive.
    head.next = undefined
    if (this.#head === undefined) this.#tail = undefined
    return head.item
  }
}

interface FifoEntry<Item> {
  readonly item: Item
  next: FifoEntry<Item> | undefined
}
