import { KEY_MINUTES } from './installation.js'

const OLD_MS = (KEY_MINUTES + 1) * 60_000

/**
 * Finds the names that outlive a key of the shop. The number of all names is no measure of a leak: it follows the recent payments, so it
 * drops after an outage, and rises again when the keys of that time would have expired.
 */
export class NameAges {
  #sinceMs = new Map<string, number>()

  /** Takes each listing of the cluster in turn, and returns how many of its names have been listed without a gap for `OLD_MS`. */
  countOld(names: readonly string[], nowMs: number): number {
    this.#sinceMs = new Map(names.map((name) => [name, this.#sinceMs.get(name) ?? nowMs]))
    return [...this.#sinceMs.values()].filter((sinceMs) => nowMs - sinceMs > OLD_MS).length
  }
}
