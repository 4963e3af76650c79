import { ABSENT, type KeysSnapshot } from '../../protocol/key-calls.js'
import { notForLocks } from './errors.js'
import { nameOfKey } from './keys/arguments.js'
import type { KeyAccess } from './keys/key-access.js'
import { checkRedissonObject, keysOfChannel } from './keys/redisson.js'
import { REDIS_LIMITS } from './limits.js'
import type { Pipeline } from './pipeline.js'
import type { CommandWords } from './resp/command-reader.js'
import { quoted, RespPushes, type RespReply } from './resp/reply.js'
import { switchTexts } from './sentinel.js'

/** The events of Sentinel, and the channel on which clients of StackExchange.Redis announce a new master. */
const FAILOVER_CHANNEL =
  /^(\*|(\[-\+\]|[-+])?(switch-master|[so]down|slave|replica|sentinel)[\w-]{0,32}|__Booksleeve_MasterChanged)$/
const SWITCH_MASTER = '+switch-master'
const SWITCH_MASTER_PATTERNS = ['*', SWITCH_MASTER, '[-+]switch-master']
/** This message makes one waiting thread of Redisson try again. */
const UNLOCKED = '0'

/**
 * The channels of one connection. It gets `+switch-master` when another node is lost, and a message on the channel of
 * a Redisson lock when that is free. Other channels are refused: a client would wait for their messages forever.
 */
export class Subscriptions {
  readonly #channels = new Set<string>()
  readonly #patterns = new Set<string>()
  /** Each function cancels the watch of a channel. Closing the connection cancels them too. */
  readonly #watches = new Map<string, () => void>()
  /** These channels have a message, and their SUBSCRIBE is still in progress. */
  readonly #due = new Set<string>()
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

  /** The messages that say that the master has moved. */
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

  /** SUBSCRIBE, UNSUBSCRIBE, and the same with P in front. It changes all channels or none, and must run alone. */
  async change(
    [command, ...channels]: CommandWords,
    access: KeyAccess,
    database: number,
  ): Promise<RespReply> {
    const kind = command.toLowerCase()
    const subscribed = kind.startsWith('p') ? this.#patterns : this.#channels
    const adds = !kind.includes('un')
    try {
      if (adds) {
        const added = [...new Set(channels)].filter((channel) => !subscribed.has(channel))
        if (this.count + added.length > REDIS_LIMITS.channelsMax)
          throw notForLocks(`too many channels; a connection has at most ${REDIS_LIMITS.channelsMax}`)
        for (const channel of added.filter((each) => !FAILOVER_CHANNEL.test(each))) {
          checkRedissonObject(channel)
          const keys = kind === 'subscribe' ? keysOfChannel(channel) : []
          if (keys.length === 0) throw notForLocks(`nothing is published on ${quoted(channel)}`)
          await this.#watch(
            channel,
            keys.map((key) => nameOfKey(key, database)),
            access,
          )
        }
      }
      const changed = channels.length > 0 ? channels : [...subscribed]
      if (changed.length === 0) return new RespPushes([[kind, null, this.count]])
      return new RespPushes(
        changed.map((channel) => {
          if (adds) subscribed.add(channel)
          else subscribed.delete(channel)
          return [kind, channel, this.count]
        }),
      )
    } finally {
      this.#settleWatches()
    }
  }

  /** Cancels the watches without a subscription, and sends the messages that have waited for theirs. */
  #settleWatches(): void {
    for (const [channel, cancel] of this.#watches) {
      const isDue = this.#due.delete(channel)
      if (!this.#channels.has(channel)) {
        cancel()
        this.#watches.delete(channel)
      } else if (isDue) this.#publish(channel)
    }
  }

  #publish(channel: string): void {
    if (this.#channels.has(channel)) this.#pipeline.push(new RespPushes([['message', channel, UNLOCKED]]))
    else this.#due.add(channel)
  }

  /** Resolves when no release can be missed. A lock that is free already is published too: its waiter may have reconnected. */
  #watch(channel: string, names: readonly string[], access: KeyAccess): Promise<void> {
    return new Promise((resolve, reject) => {
      let wereFree: boolean[] | undefined
      const onSnapshot = ({ keys }: KeysSnapshot): void => {
        const areFree = keys.map(({ modRevision }) => modRevision === ABSENT)
        // Changes are merged, so a lock that is still free may have been held meanwhile.
        if (areFree.every(Boolean) || areFree.some((isFree, k) => isFree && wereFree?.[k] === false))
          this.#publish(channel)
        wereFree = areFree
        resolve()
      }
      const onEnd = (error: unknown): void => {
        // Redis has no message that ends one subscription. Clients subscribe again on a new connection.
        if (wereFree === undefined) reject(error)
        else this.#pipeline.end()
      }
      this.#watches.set(channel, access.follow(names, { onSnapshot, onEnd }))
    })
  }
}
