import { NOTFOUND } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { type IpEndpoint, Lookup } from './lookup.js'

/** A successful lookup is reused for this long. */
export const FRESH_MS = 1_000
/** A connection waits this long for a new lookup before it falls back to the previous result. */
const STALE_AFTER_MS = 100
const NAMES_MAX = 1_024

/** Caches the DNS result for one address. All connections in the process share one lookup at a time. */
export class KnownName {
  static readonly #all = new Map<string, KnownName>()
  /** The sockets and connection attempts that currently use this name. */
  readonly users = new Set<object>()
  readonly #address: string
  #endpoints: readonly IpEndpoint[] = []
  #foundMs = Number.NEGATIVE_INFINITY
  #failure: unknown
  #pending: { readonly lookup: Lookup; readonly done: Promise<void> } | undefined
  #turn = 0

  private constructor(address: string) {
    this.#address = address
  }

  static of(address: string): KnownName {
    const all = KnownName.#all
    const name = all.get(address) ?? new KnownName(address)
    all.set(address, name)
    if (all.size > NAMES_MAX) all.delete(all.keys().next().value!)
    return name
  }

  /**
   * Cancels the lookups that no connection waits for, so that the process can exit. A lookup normally
   * outlives its connection attempt, to serve the next one.
   */
  static cancelUnusedLookups(): void {
    for (const name of KnownName.#all.values()) if (name.users.size === 0) name.#pending?.lookup.cancel()
  }

  /**
   * Resolves with the endpoints, rotated on each call so that one bad node does not get every attempt. While
   * DNS is slow or failing, the last good result is used (RFC 8767), unless DNS says that the name is gone.
   * Without a result, it rejects with the lookup's error.
   */
  async endpoints(): Promise<IpEndpoint[]> {
    if (performance.now() - this.#foundMs >= FRESH_MS) {
      const done = this.#refresh()
      await (this.#endpoints.length === 0
        ? done
        : Promise.race([done, sleep(STALE_AFTER_MS, undefined, { ref: false })]))
    }
    if (this.#endpoints.length === 0) throw this.#failure
    const first = this.#turn++ % this.#endpoints.length
    return [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)]
  }

  describeFailure({ message }: Error): string {
    return `can't resolve ${this.#address} (${message}); check the name and the DNS server`
  }

  #refresh(): Promise<void> {
    if (this.#pending === undefined) {
      const lookup = new Lookup()
      this.#pending = { lookup, done: this.#find(lookup) }
    }
    return this.#pending.done
  }

  async #find(lookup: Lookup): Promise<void> {
    try {
      const found = await lookup.find(this.#address)
      // Sort the records, because a DNS server's own rotation could cancel out the rotation in `endpoints`.
      this.#endpoints = found.sort((a, b) => a.host.localeCompare(b.host) || a.port - b.port)
      this.#foundMs = performance.now()
    } catch (error) {
      this.#failure = error
      if ((error as NodeJS.ErrnoException).code === NOTFOUND) this.#endpoints = []
    }
    this.#pending = undefined
  }
}
