import { overLimit } from './errors.js'
import type { KeyAccess } from './keys/key-access.js'
import { REDIS_LIMITS } from './limits.js'
import { type LockChannel, lockChannelOf } from './lock-channels.js'
import type { Pipeline } from './pipeline.js'
import type { CommandWords } from './resp/command-reader.js'
import { RespPushes, type RespReply } from './resp/reply.js'
import { switchTexts } from './sentinel.js'

/** Matches Sentinel's event channels, and the channel on which StackExchange.Redis announces a new master. */
const FAILOVER_CHANNEL =
  /^(\*|(\[-\+\]|[-+])?(switch-master|[so]down|slave|replica|sentinel)[\w-]{0,32}|__Booksleeve_MasterChanged)$/
const SWITCH_MASTER = '+switch-master'
const SWITCH_MASTER_PATTERNS = ['*', SWITCH_MASTER, '[-+]switch-master']

/** Maps each channel to the function that cancels its watch. Closing the connection also cancels them. */
type WatchedChannels = Map<string, () => void>

/** One connection's subscriptions: `+switch-master` for lost nodes, and the channels of lock-channels.ts. */
export class Subscriptions {
  readonly #channels: WatchedChannels = new Map()
  readonly #patterns: WatchedChannels = new Map()
  #failoverCount = 0
  readonly #pipeline: Pipeline

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline
  }

  get count(): number {
    return this.#channels.size + this.#patterns.size
  }

  get wantsSwitches(): boolean {
    return this.#switchHeads.length > 0
  }

  switchMessages(from: string, to: string): RespPushes {
    const texts = switchTexts(from, to)
    return new RespPushes(
      this.#switchHeads.flatMap((head) => texts.map((text) => [...head, SWITCH_MASTER, text])),
    )
  }

  get #switchHeads(): string[][] {
    const heads = SWITCH_MASTER_PATTERNS.filter((each) => this.#patterns.has(each)).map((each) => [
      'pmessage',
      each,
    ])
    return this.#channels.has(SWITCH_MASTER) ? [['message'], ...heads] : heads
  }

  /** Performs (P)SUBSCRIBE or (P)UNSUBSCRIBE. It changes all channels or none, and must run alone. */
  async change(
    [command, ...channels]: CommandWords,
    access: KeyAccess,
    database: number,
  ): Promise<RespReply> {
    const kind = command.toLowerCase()
    const subscribed = kind.startsWith('p') ? this.#patterns : this.#channels
    const adds = !kind.includes('un')
    const changed = channels.length > 0 ? channels : [...subscribed.keys()]
    if (changed.length === 0) return new RespPushes([[kind, null, this.count]])
    const added = adds ? [...new Set(channels)].filter((channel) => !subscribed.has(channel)) : []
    const ofLocks = added.filter((channel) => !FAILOVER_CHANNEL.test(channel))
    this.#checkRoom(added.length, added.length - ofLocks.length)
    const sources = ofLocks.map(
      (each) => [each, lockChannelOf(each, kind === 'psubscribe', database)] as const,
    )
    const watches = await this.#watchAll(new Map(sources), access)
    return new RespPushes(
      changed.map((channel) => {
        if (!adds) {
          subscribed.get(channel)?.()
          subscribed.delete(channel)
        } else if (!subscribed.has(channel))
          subscribed.set(channel, watches.get(channel) ?? this.#countFailover())
        return [kind, channel, this.count]
      }),
    )
  }

  #checkRoom(added: number, forFailover: number): void {
    const { channelsMax, failoverChannelsMax } = REDIS_LIMITS
    if (this.count + added > channelsMax)
      throw overLimit(`too many channels; a connection has at most ${channelsMax}`)
    if (this.#failoverCount + forFailover > failoverChannelsMax)
      throw overLimit(`too many channels of Sentinel; a connection has at most ${failoverChannelsMax}`)
  }

  #countFailover(): () => void {
    this.#failoverCount++
    return () => this.#failoverCount--
  }

  /**
   * Resolves once no release can be missed. If one watch is refused, all are cancelled and no message is
   * sent.
   */
  async #watchAll(sources: ReadonlyMap<string, LockChannel>, access: KeyAccess): Promise<WatchedChannels> {
    const watches: WatchedChannels = new Map()
    let early: string[][] | undefined = []
    const begin = ([channel, source]: [string, LockChannel]): Promise<void> =>
      new Promise((resolve, reject) => {
        let hasBegun = false
        const onMessages = (messages: string[][]): void => {
          if (early === undefined) this.#publish(messages)
          else early.push(...messages)
          hasBegun = true
          resolve()
        }
        // If a running watch ends, close the connection so that the client resubscribes. A Redis server can't
        // end a single subscription.
        const onEnd = (error: unknown): void => (hasBegun ? this.#pipeline.end() : reject(error))
        watches.set(channel, source(access, { onMessages, onEnd }))
      })
    await Promise.all([...sources].map(begin)).catch((error: unknown) => {
      for (const cancel of watches.values()) cancel()
      throw error
    })
    this.#publish(early)
    early = undefined
    return watches
  }

  #publish(messages: readonly string[][]): void {
    if (messages.length > 0) this.#pipeline.push(new RespPushes(messages))
  }
}
