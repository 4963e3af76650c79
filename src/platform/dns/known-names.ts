import { NOTFOUND } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { type IpEndpoint, Lookup } from './lookup.js'

/** A name that was found is looked up again after this long, if a connection needs it. */
export const FRESH_MS = 1_000
/** A connection waits this long for a lookup if there is an earlier result. */
const STALE_AFTER_MS = 100
const NAMES_MAX = 1_024

/** An address with a name in it, and what it last resolved to. All connections of the process share one lookup at a time. */
export class KnownName {
  static readonly #all = new Map<string, KnownName>()
  /** Whatever connects to it now. */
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

  /** Lets the process end. Until then, a slow lookup outlasts the attempt to connect that began it, and serves the next one. */
  static cancelUnusedLookups(): void {
    for (const name of KnownName.#all.values()) if (name.users.size === 0) name.#pending?.lookup.cancel()
  }

  /**
   * Each call begins with another one, so that a node that can't serve does not get every attempt. While DNS is slow or fails, they are
   * those of the last lookup that succeeded (RFC 8767). Rejects as `Lookup` does if there are none.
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

  /** For what `endpoints` has rejected with. */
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
      // A server that rotates its records could undo the rotation above.
      this.#endpoints = found.sort((a, b) => a.host.localeCompare(b.host) || a.port - b.port)
      this.#foundMs = performance.now()
    } catch (error) {
      this.#failure = error
      if ((error as NodeJS.ErrnoException).code === NOTFOUND) this.#endpoints = []
    }
    this.#pending = undefined
  }
}
