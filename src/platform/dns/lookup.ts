import { CANCELLED, lookup, NOTFOUND, Resolver, TIMEOUT } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { hostOf, portOf, srvNameOf } from './names.js'
import { listedAddresses, searchNames } from './system-files.js'

export interface IpEndpoint {
  readonly host: string
  readonly port: number
}

/** The DNS resolver's options. The timeout, in ms, doubles with each try. */
const QUERY = { timeout: 1_000, tries: 3 }
/**
 * Once one query has succeeded, the remaining queries get this long, because some servers never answer for
 * IPv6 (RFC 8305).
 */
const OTHER_QUERIES_MS = 50
const SRV_TARGETS_MAX = 32

/**
 * Resolves `host:port` or an SRV address to IP addresses, once.
 *
 * `dns.lookup()` waits for libuv's thread pool, which the application may keep busy until the session
 * expires. It also cannot be cancelled, and delays `process.exit()`. So on Linux this class reads /etc/hosts
 * and queries DNS itself, as Go does. It falls back to `dns.lookup()` for unknown names and on other systems.
 */
export class Lookup {
  readonly #resolver = new Resolver(QUERY)
  readonly #platform: NodeJS.Platform

  constructor(platform: NodeJS.Platform = process.platform) {
    this.#platform = platform
  }

  /** Resolves with at least one endpoint, or rejects with an error from `node:dns`. */
  async find(address: string): Promise<IpEndpoint[]> {
    const service = srvNameOf(address)
    try {
      if (service === undefined) return await this.#ofHost(hostOf(address), portOf(address))
      const records = await search(service, (name) => this.#resolver.resolveSrv(name))
      const targets = records.slice(0, SRV_TARGETS_MAX)
      return await gather(targets.map(({ name, port }) => this.#ofHost(`${name}.`, port)))
    } finally {
      this.cancel()
    }
  }

  /** Cancels the queries in progress, so that the process can exit. */
  cancel(): void {
    this.#resolver.cancel()
  }

  async #ofHost(name: string, port: number): Promise<IpEndpoint[]> {
    const ips = this.#platform === 'linux' ? await this.#withoutThreadPool(name) : []
    if (ips.length > 0) return ips.map((host) => ({ host, port }))
    const found = await lookup(name, { all: true })
    return found.map(({ address: host }) => ({ host, port }))
  }

  async #withoutThreadPool(host: string): Promise<string[]> {
    const listed = listedAddresses(host)
    if (listed.length > 0) return listed
    try {
      return await search(host, (name) =>
        gather([this.#resolver.resolve4(name), this.#resolver.resolve6(name)]),
      )
    } catch (error) {
      if (isUnanswered(error)) throw error
      return []
    }
  }
}

/** Tries each search domain until the name is found or the server does not answer. */
async function search<T>(name: string, query: (name: string) => Promise<T[]>): Promise<T[]> {
  let failure: NodeJS.ErrnoException | undefined
  for (const candidate of searchNames(name)) {
    try {
      return await query(candidate)
    } catch (error) {
      if (isUnanswered(error)) throw error
      // Report NOTFOUND only if every domain returned it.
      if (failure === undefined || failure.code === NOTFOUND) failure = error as NodeJS.ErrnoException
    }
  }
  throw failure
}

/** Merges the results of parallel queries. Rejects only if all fail. */
async function gather<T>(queries: readonly Promise<T[]>[]): Promise<T[]> {
  const found: T[] = []
  const pending = queries.map(async (query) => found.push(...(await query)))
  await Promise.any(pending).catch((all: AggregateError) => {
    throw all.errors.find(isUnanswered) ?? all.errors[0] ?? all
  })
  await Promise.race([Promise.allSettled(pending), sleep(OTHER_QUERIES_MS, undefined, { ref: false })])
  return [...found]
}

function isUnanswered(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === TIMEOUT || code === CANCELLED
}
