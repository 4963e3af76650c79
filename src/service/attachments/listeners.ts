import { LinearHashMap } from '../../collections/linear-hash-map.js'

export class Listeners<Key extends number | string, Value> {
  readonly #byKey: LinearHashMap<Set<(value: Value) => void>>
  #size = 0

  constructor(hashSeed: number) {
    this.#byKey = new LinearHashMap(hashSeed)
  }

  get size(): number {
    return this.#size
  }

  sizeOf(key: Key): number {
    return this.#byKey.get(String(key))?.size ?? 0
  }

  has(key: Key): boolean {
    return this.sizeOf(key) > 0
  }

  /** Returns a function that removes the listener. */
  add(key: Key, listener: (value: Value) => void): () => void {
    const listeners = this.#byKey.get(String(key)) ?? new Set()
    if (!listeners.has(listener)) this.#size++
    this.#byKey.set(String(key), listeners.add(listener))
    return () => {
      if (listeners.delete(listener) && this.#byKey.get(String(key)) === listeners) {
        this.#size--
        if (listeners.size === 0) this.#byKey.delete(String(key))
      }
    }
  }

  notify(key: Key, value: Value): void {
    const listeners = this.#byKey.get(String(key))
    if (listeners !== undefined) for (const listener of listeners) listener(value)
  }

  notifyLast(key: Key, value: Value): void {
    const listeners = this.#byKey.get(String(key))
    if (listeners === undefined) return
    this.#byKey.delete(String(key))
    this.#size -= listeners.size
    for (const listener of listeners) listener(value)
  }
}
