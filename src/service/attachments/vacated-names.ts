import type { NameChange } from '../../machine/names/name-change.js'
import { Listeners } from './listeners.js'

const KEPT_MAX = 16_384

/**
 * A ring of the latest names that may have become free, for prefix watches. Each watch reads the ring at its
 * own pace, so applying an entry costs one call per watch, however many names it frees.
 */
export class VacatedNames {
  readonly #byHead: Listeners<string, number>
  readonly #ring: string[] = []
  #end = 0

  constructor(hashSeed: number) {
    this.#byHead = new Listeners(hashSeed)
  }

  /**
   * Calls `listener` with the ring position of new names, which may or may not have the prefix. Returns a
   * function that removes the listener.
   */
  listen(prefix: string, listener: (position: number) => void): () => void {
    return this.#byHead.add(headOf(prefix), listener)
  }

  /** Returns the names from this position on, or undefined if newer ones have replaced them. */
  read(position: number, limit: number): string[] | undefined {
    if (position < this.#end - KEPT_MAX) return undefined
    const length = Math.min(limit, this.#end - position)
    return Array.from({ length }, (_, k) => this.#ring[(position + k) % KEPT_MAX]!)
  }

  onChanges(changes: readonly NameChange[], otherNames: readonly string[]): void {
    if (this.#byHead.size === 0) return
    const left = changes.filter(({ kind }) => kind === 'left').map(({ name }) => name)
    const names = [...new Set([...left, ...otherNames])].filter((name) => this.#byHead.has(headOf(name)))
    const position = this.#end
    for (const name of names) this.#ring[this.#end++ % KEPT_MAX] = name
    for (const head of new Set(names.map(headOf))) this.#byHead.notify(head, position)
  }
}

function headOf(name: string): string {
  return name.slice(0, name.indexOf(':') + 1)
}
