type ListenerSet<Value> = Set<(value: Value) => void>

/** What is needed of a Map. */
interface ListenersByKey<Key, Value> {
  get(key: Key): ListenerSet<Value> | undefined
  set(key: Key, listeners: ListenerSet<Value>): unknown
  delete(key: Key): unknown
}

/** Functions that are called when something happens to a key. */
export class Listeners<Key, Value> {
  readonly #byKey: ListenersByKey<Key, Value>
  #size = 0

  /** `byKey`: an empty map. A Map is too slow to rehash if there can be hundreds of thousands of keys. */
  constructor(byKey: ListenersByKey<Key, Value> = new Map()) {
    this.#byKey = byKey
  }

  /** The number of listeners, of all keys. */
  get size(): number {
    return this.#size
  }

  has(key: Key): boolean {
    return this.#byKey.get(key) !== undefined
  }

  /** Returns a function that removes the listener. */
  add(key: Key, listener: (value: Value) => void): () => void {
    const listeners = this.#byKey.get(key) ?? new Set()
    if (!listeners.has(listener)) this.#size++
    this.#byKey.set(key, listeners.add(listener))
    return () => {
      if (listeners.delete(listener) && this.#byKey.get(key) === listeners) {
        this.#size--
        if (listeners.size === 0) this.#byKey.delete(key)
      }
    }
  }

  notify(key: Key, value: Value): void {
    const listeners = this.#byKey.get(key)
    if (listeners !== undefined) for (const listener of listeners) listener(value)
  }

  /** Notifies the listeners of a key for the last time, and removes them. */
  notifyLast(key: Key, value: Value): void {
    const listeners = this.#byKey.get(key)
    if (listeners === undefined) return
    this.#byKey.delete(key)
    this.#size -= listeners.size
    for (const listener of listeners) listener(value)
  }
}
