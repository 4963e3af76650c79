/**
 * Sends a command, such as `['get', 'a']`. Use `(args) => client.sendCommand(args)` with node-redis, and
 * `(args) => client.call(...args)` with ioredis. With a node-redis cluster, use
 * `(args) => cluster.sendCommand(args[3], false, args)`, which routes by the script's first key.
 */
export type SendToRedis = (args: [command: string, ...args: string[]]) => Promise<unknown>

/** The positions of a command's keys. A negative `last` counts from the end. */
interface KeyRange {
  readonly first: number
  readonly last: number
  readonly step: number
}

/**
 * Asks Redis which arguments of a command are keys. A script must declare them, so that the client prefixes
 * and routes them.
 */
export class RedisKeyFinder {
  readonly #send: SendToRedis
  /**
   * Caches the key range of each command. It is `varies` if it depends on the arguments, as with ZUNIONSTORE.
   */
  readonly #ranges = new Map<string, KeyRange | 'varies'>()

  constructor(send: SendToRedis) {
    this.#send = send
  }

  /** Resolves with the indexes of the keys in `command`. The command name has index 0. */
  async positionsIn(command: readonly string[]): Promise<number[]> {
    const range = await this.#rangeOf(String(command[0]).toLowerCase())
    if (range === 'varies') return await this.#askAbout(command)
    const last = range.last < 0 ? command.length + range.last : range.last
    return [...command.keys()].filter(
      (k) => k >= range.first && k <= last && (k - range.first) % range.step === 0,
    )
  }

  async #rangeOf(name: string): Promise<KeyRange | 'varies'> {
    const known = this.#ranges.get(name)
    if (known !== undefined) return known
    const [info] = (await this.#send(['command', 'info', name])) as [unknown[] | null]
    // An unknown command gets an empty range, because Redis will refuse it anyway.
    if (!info) return { first: 1, last: 0, step: 1 }
    const [first, last, step] = info.slice(3, 6).map(Number) as [number, number, number]
    const isFixed = first > 0 && ![...(info[2] as unknown[])].map(String).includes('movablekeys')
    const range = isFixed ? { first, last, step } : 'varies'
    this.#ranges.set(name, range)
    return range
  }

  /**
   * Asks Redis for the keys, and finds their positions. If a value equals a key, it replaces each candidate
   * with a marker and asks again.
   */
  async #askAbout(command: readonly string[]): Promise<number[]> {
    const keys = await this.#keysOf(command)
    const candidates = [...command.keys()].filter((k) => k > 0 && keys.includes(String(command[k])))
    if (candidates.length === keys.length) return candidates
    const marker = `${keys.join()}?`
    const replies = candidates.map((k) => this.#keysOf(command.map((arg, at) => (at === k ? marker : arg))))
    const found = await Promise.all(replies)
    return candidates.filter((_, k) => found[k]!.includes(marker))
  }

  async #keysOf(command: readonly string[]): Promise<string[]> {
    try {
      return ((await this.#send(['command', 'getkeys', ...command])) as unknown[]).map(String)
    } catch (error) {
      if (/^ERR (The command has no key|Invalid (command|number|arguments))/.test(Object(error).message))
        return []
      throw error
    }
  }
}
