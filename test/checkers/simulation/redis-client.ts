import { entering, leaving } from '../../../scripts/cluster/protocols/reentrant-scripts.js'
import { scriptOperationOf } from '../../../src/gateway/redis/keys/compound-operations.js'
import { KeyAccess, type RedisCalls } from '../../../src/gateway/redis/keys/key-access.js'
import { keyOperationOf } from '../../../src/gateway/redis/keys/key-commands.js'
import { ScanCursors, scanReply } from '../../../src/gateway/redis/keys/key-listing.js'
import type { CommandWords } from '../../../src/gateway/redis/resp/command-reader.js'
import { RespError, type RespReply } from '../../../src/gateway/redis/resp/reply.js'
import { ScriptCache } from '../../../src/gateway/redis/script-cache.js'
import { TimeSlice } from '../../../src/gateway/redis/time-slice.js'
import { isAllowed } from '../../unit/machine/twin-access.js'
import { Actor } from './actor.js'
import type { CallerParts } from './caller.js'
import { QUIET_NAME } from './key-client.js'
import { SimulatedKeyCore } from './key-core.js'
import type { LoggedClaim } from './log-model.js'

const PAUSE_MS = 150
const TTL_MS = 1_000

/** Real time must not change a run. */
class EndlessSlice extends TimeSlice {
  override spend<T>(work: () => T): T {
    return work()
  }
}

/**
 * A client with Redisson's kind of lock, together with the logic of the Redis adapter. It enters a lock several times,
 * finds it with `SCAN`, and sends each unlock twice. After an error it leaves the lock to expire.
 */
export class RedisClient extends Actor {
  readonly #parts: CallerParts
  readonly #access: KeyAccess
  readonly #slice = new EndlessSlice()
  readonly #scripts = new ScriptCache()

  constructor(parts: CallerParts) {
    super()
    this.#parts = parts
    const core = new SimulatedKeyCore(parts, (snapshot) => snapshot)
    const calls: RedisCalls = {
      readKeys: (request) => core.call('readKeys', request),
      swap: (request) => core.call('swap', request),
      listNames: (request) => core.call('listNames', request),
      watch: () => {
        throw new Error('this client subscribes to nothing')
      },
    }
    const error = (facts: object, text: string) => parts.history.broken(`Redis adapter: ${text}`, { facts })
    const logger = { info: error, warn: error, error }
    this.#access = new KeyAccess({ calls, slice: this.#slice, logger, label: () => core.label }, '')
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { random, names, process } = this.#parts
    for (let hold = 1; !this.isEnding; hold++) {
      try {
        await this.#use(random.chance(0.7) ? QUIET_NAME : random.pick(names), `${process.name}/${hold}`)
      } catch (error) {
        if (!(error instanceof RespError)) throw error
      }
      await new Promise<void>((resolve) => process.clock.after(random.exponential(PAUSE_MS), resolve))
    }
  }

  async #use(name: string, owner: string): Promise<void> {
    const { random, log, history } = this.#parts
    if ((await this.#command(entering(name, owner, TTL_MS))) === null) return
    const claim = await this.#claimOf(name, owner)
    if (claim === undefined) return
    const depth = random.integer(1, 3)
    // A lower count means that the lock has been lost.
    for (let entries = 2; entries <= depth; entries++)
      if ((await this.#command(entering(name, owner, TTL_MS))) !== entries) return
    const sinceIndex = log.newestIndex
    const listed = await this.#scan()
    const later = await this.#claimOf(name, owner)
    if (later === undefined) return
    if (later !== claim) history.broken('P2 fencing: a re-entry has changed the token', { claim, later })
    const principal = log.sessions.find(({ id }) => id === claim.session)?.principal
    const mayRead =
      principal && log.policiesSince(sinceIndex).every((policy) => isAllowed(policy, principal, 'read', name))
    if (mayRead && listed.filter((each) => each === name).length !== 1)
      history.broken('P9 reads: SCAN has not listed a held name exactly once', { name, listed })
    if (mayRead) log.saw('redis: listed')
    await this.#leave(name, owner, depth, claim)
  }

  async #leave(name: string, owner: string, depth: number, claim: LoggedClaim): Promise<void> {
    const { log, history } = this.#parts
    for (let left = depth - 1; left >= 0; left--) {
      await this.#command(leaving(name, owner, left)).catch(() => undefined)
      await this.#command(leaving(name, owner, left))
      const count = await this.#command(['HGET', name, owner])
      if (count === null && claim.end !== 'released') return
      if (count !== (left === 0 ? null : `${left}`))
        history.broken('P5 exactly once: a repeated unlock has not counted once', { count, left, claim })
    }
    if (depth > 1) log.saw('redis: re-entered and released')
  }

  /** The grant in the model of the log, by the token that `FENCE` gives. Undefined if the lock has been lost. */
  async #claimOf(name: string, owner: string): Promise<LoggedClaim | undefined> {
    const { log, history } = this.#parts
    const token = await this.#command(['FENCE', name, owner])
    if (token === null) return undefined
    const claim = log.byToken.get(token as number)
    if (claim?.names[0] !== name || !claim.data.endsWith(`:${owner}`))
      history.broken('P1 exclusion: FENCE has given the token of another claim', { name, owner, claim })
    return claim
  }

  async #scan(): Promise<string[]> {
    const context = { access: this.#access, database: 0, cursors: new ScanCursors(), slice: this.#slice }
    const count = `${this.#parts.random.integer(2, 10)}`
    const keys: string[] = []
    let cursor = '0'
    do {
      const [next, page] = (await scanReply(['SCAN', cursor, 'COUNT', count], context)) as [string, string[]]
      keys.push(...page)
      cursor = next
    } while (cursor !== '0')
    return keys
  }

  async #command(words: CommandWords): Promise<RespReply> {
    const operation =
      words[0] === 'EVAL' ? scriptOperationOf(words, 0, this.#scripts) : keyOperationOf(words, 0)
    const reply = await this.#access.perform(operation, Number.POSITIVE_INFINITY)
    if (reply instanceof RespError) throw reply
    return reply
  }
}
