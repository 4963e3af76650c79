import { isIP } from 'node:net'
import { listenAddresses, type NodeConfig } from '../../platform/config/config.js'
import { Lookup } from '../../platform/dns/lookup.js'
import { hostOf } from '../../platform/dns/names.js'
import type { Logger } from '../../platform/log/logger.js'

/**
 * Warns if the node listens on a name that resolves to loopback, as a Debian machine's own name does
 * (127.0.1.1). Such a node looks healthy, but is unreachable.
 */
export async function warnOfLoopbackNames(config: NodeConfig, logger: Logger): Promise<void> {
  const peers = config.nodes.filter(({ id }) => id !== config.id).map(({ peer }) => peer)
  const listening = { ...listenAddresses(config), redis: config.listen?.redis ?? config.redis }
  for (const [key, address] of Object.entries(listening)) {
    if (address === undefined || isIP(hostOf(address)) !== 0) continue
    const ip = await loopbackIpOf(address)
    if (ip === undefined || !(await Promise.all(peers.map(loopbackIpOf))).includes(undefined)) continue
    logger.warn(
      { address, ip },
      `this node's own name resolves to a loopback address, so other machines cannot connect; correct /etc/hosts, or set listen.${key}`,
    )
  }
}

async function loopbackIpOf(address: string): Promise<string | undefined> {
  const host = hostOf(address)
  const ip = isIP(host) === 0 ? (await new Lookup().find(address).catch(() => []))[0]?.host : host
  return ip === '::1' || ip?.startsWith('127.') ? ip : undefined
}
