import { hash } from 'node:crypto'

/** Gives equal values the same number, from 1 on. */
export class Numbering<T> {
  readonly #numbers = new Map<string, number>()
  readonly #values: T[] = []

  get size(): number {
    return this.#values.length
  }

  at(number: number): T {
    return this.#values[number - 1]!
  }

  /** `make` is called only for a new key. */
  of(key: string, make: () => T): number {
    const digest = hash('sha1', key, 'binary')
    let number = this.#numbers.get(digest)
    if (number === undefined) {
      number = this.#values.push(make())
      this.#numbers.set(digest, number)
    }
    return number
  }
}

/** Describes a value with all its fields, private ones included, except the `ignored` ones. Sets and maps have no order. */
export function keyOf(value: unknown, ignored?: ReadonlySet<string>): string {
  if (typeof value === 'function') return ''
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return String(value)
  if (Array.isArray(value)) return `[${value.map((item) => keyOf(item, ignored))}]`
  if (value instanceof Set || value instanceof Map)
    return `<${[...new Set([...value].map((item) => keyOf(item, ignored)))].sort()}>`
  // This throws for a class that loader.ts has not seen, whose state would be missed.
  const fields = value.constructor === Object ? value : value.allFields()
  let key = '{'
  for (const name in fields) if (!ignored?.has(name)) key += `${name}:${keyOf(fields[name], ignored)},`
  return `${key}}`
}

/** The states of a cluster in the order in which they were found. Each is a few integers, which are compared in full. */
export class VisitedStates {
  count = 0
  readonly #width: number
  readonly #states: Int32Array
  readonly #parents: Int32Array
  #slots = new Int32Array(2 ** 16)

  constructor(width: number, capacity: number) {
    this.#width = width
    this.#states = new Int32Array(width * capacity)
    this.#parents = new Int32Array(capacity)
  }

  at(index: number): Int32Array {
    return this.#states.subarray(index * this.#width, (index + 1) * this.#width)
  }

  /** Returns the states after the first one that lead to this one, itself included. */
  pathTo(index: number): Int32Array[] {
    return index === 0 ? [] : [...this.pathTo(this.#parents[index]!), this.at(index)]
  }

  /** Returns true if the state is new. */
  add(state: Int32Array, parent: number): boolean {
    const slot = this.#slotOf(state)
    if (this.#slots[slot] !== 0) return false
    this.#states.set(state, this.count * this.#width)
    this.#parents[this.count] = parent
    this.#slots[slot] = ++this.count
    if (this.count > 0.6 * this.#slots.length) this.#grow()
    return true
  }

  #slotOf(state: Int32Array): number {
    const width = this.#width
    const mask = this.#slots.length - 1
    let mixed = 0
    for (let k = 0; k < width; k++) {
      mixed = Math.imul(mixed ^ state[k]!, 0x9e3779b1)
      mixed ^= mixed >>> 15
    }
    for (let slot = mixed & mask; ; slot = (slot + 1) & mask) {
      const offset = (this.#slots[slot]! - 1) * width
      if (offset < 0) return slot
      let k = 0
      while (k < width && this.#states[offset + k] === state[k]) k++
      if (k === width) return slot
    }
  }

  #grow(): void {
    this.#slots = new Int32Array(2 * this.#slots.length)
    for (let index = 0; index < this.count; index++) this.#slots[this.#slotOf(this.at(index))] = index + 1
  }
}
