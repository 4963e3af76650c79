/**
 * Each node is a Sentinel that names itself as the master, because every node serves. A client whose node dies asks the
 * next one, and stays there.
 */
import { parseAddress } from '../../platform/net/address.js'
import { NodeDownError, notForLocks, unknownSubcommand, wrongArguments } from './errors.js'
import type { KeyAccess } from './keys/key-access.js'
import { REDIS_LIMITS } from './limits.js'
import type { CommandWords } from './resp/command-reader.js'
import { NULL_ARRAY, quoted, RespPushes, type RespReply } from './resp/reply.js'

/** Any name finds the master. Some clients look for theirs in a list, and `mymaster` is the usual one. */
const MASTER_NAMES = ['lockkeeper', 'mymaster']

/** 'host:port' at which clients reach the Redis ports. */
export interface RedisAddresses {
  readonly own: string
  readonly others: readonly string[]
}

export async function sentinelReply(
  [, subcommand, name]: CommandWords,
  { own, others }: RedisAddresses,
  access: KeyAccess,
): Promise<RespReply> {
  const master = (masterName: string, isUp: boolean): RespReply =>
    instance(masterName, own, isUp ? 'master' : 'master,s_down')
      .set('num-slaves', '0')
      .set('num-other-sentinels', `${others.length}`)
  const replies: Readonly<Record<string, (isUp: boolean) => RespReply>> = {
    'get-master-addr-by-name': (isUp) => (isUp ? hostAndPort(own) : NULL_ARRAY),
    master: (isUp) => master(name!, isUp),
    masters: (isUp) => MASTER_NAMES.map((each) => master(each, isUp)),
    sentinels: () => others.map((address) => instance(address, address, 'sentinel')),
    replicas: () => [],
    slaves: () => [],
  }
  const key = subcommand!.toLowerCase()
  if (!Object.hasOwn(replies, key)) throw unknownSubcommand(subcommand!)
  if (name === undefined && key !== 'masters') throw wrongArguments(`sentinel|${key}`)
  return replies[key]!(await hasMajority(access))
}

/** A node that is cut off must not attract clients. Like the status of a node, this needs a credential. */
async function hasMajority(access: KeyAccess): Promise<boolean> {
  try {
    await access.read([])
    return true
  } catch (error) {
    if (error instanceof NodeDownError) return false
    throw error
  }
}

function instance(name: string, address: string, flags: string): Map<string, RespReply> {
  const [ip, port] = hostAndPort(address)
  return new Map(Object.entries({ name, ip, port, runid: address, flags }))
}

function hostAndPort(address: string): readonly [string, string] {
  const { host, port } = parseAddress(address)!
  return [host.replace(/^\[|\]$/g, ''), `${port}`]
}

/** The events of Sentinel, and the channel on which clients of StackExchange.Redis announce a new master. */
const FAILOVER_CHANNEL =
  /^(\*|(\[-\+\]|[-+])?(switch-master|[so]down|slave|replica|sentinel)[\w-]{0,32}|__Booksleeve_MasterChanged)$/
const SWITCH_MASTER = '+switch-master'
const SWITCH_MASTER_PATTERNS = ['*', SWITCH_MASTER, '[-+]switch-master']

/**
 * Clients subscribe to news of a failover. They get `+switch-master` when another node is lost. Other channels
 * are refused: a client that waited for a message about a lock would wait forever.
 */
export class FailoverSubscriptions {
  readonly #channels = new Set<string>()
  readonly #patterns = new Set<string>()

  get count(): number {
    return this.#channels.size + this.#patterns.size
  }

  get wantsSwitches(): boolean {
    return this.#switchHeads.length > 0
  }

  /** The messages that say that the master has moved. */
  switchMessages(from: string, to: string): RespPushes {
    const texts = MASTER_NAMES.map((name) => [name, ...hostAndPort(from), ...hostAndPort(to)].join(' '))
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

  /** SUBSCRIBE, UNSUBSCRIBE, and the same with P in front. */
  change([command, ...channels]: CommandWords): RespReply {
    const kind = command.toLowerCase()
    const subscribed = kind.startsWith('p') ? this.#patterns : this.#channels
    const adds = !kind.includes('un')
    const other = channels.find((channel) => !FAILOVER_CHANNEL.test(channel))
    if (adds && other !== undefined) throw notForLocks(`nothing is published on ${quoted(other)}`)
    if (adds && this.count + channels.length > REDIS_LIMITS.channelsMax)
      throw notForLocks('too many channels')
    const changed = channels.length > 0 ? channels : [...subscribed]
    if (changed.length === 0) return new RespPushes([[kind, null, this.count]])
    return new RespPushes(
      changed.map((channel) => {
        if (adds) subscribed.add(channel)
        else subscribed.delete(channel)
        return [kind, channel, this.count]
      }),
    )
  }
}
