/**
 * Each node is a Sentinel that names itself as the master, because every node serves. A client whose node
 * dies asks another Sentinel, and so moves to that node.
 */
import { parseAddress } from '../../platform/net/address.js'
import { NodeDownError, unknownSubcommand, wrongArguments } from './errors.js'
import type { KeyAccess } from './keys/key-access.js'
import type { CommandWords } from './resp/command-reader.js'
import { NULL_ARRAY, type RespReply } from './resp/reply.js'

/**
 * The names that SENTINEL MASTERS lists; lookups accept any name. `mymaster` is the usual default of clients.
 */
const MASTER_NAMES = ['lockkeeper', 'mymaster']

/** The 'host:port' addresses at which clients reach the Redis ports. */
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

/** A node without a majority must not name itself as the master. This check needs a credential. */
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

/** Returns the messages for `+switch-master` when the master has moved. */
export function switchTexts(from: string, to: string): string[] {
  return MASTER_NAMES.map((name) => [name, ...hostAndPort(from), ...hostAndPort(to)].join(' '))
}
