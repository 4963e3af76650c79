/** The replies to HELLO, INFO and ROLE. */
import { version } from '../../platform/version.js'
import type { RespReply, RespVersion } from './resp/reply.js'

/**
 * Clients choose their commands by this version. From 8.4 on, they extend and release with `SET IFEQ` and
 * `DELEX`.
 */
const REDIS_VERSION = '8.4.0'

const INFO_SECTIONS = {
  Server: [`redis_version:${REDIS_VERSION}`, 'redis_mode:standalone', `lockkeeper_version:${version}`],
  Persistence: ['loading:0'],
  Replication: ['role:master', 'connected_slaves:0'],
  Cluster: ['cluster_enabled:0'],
}

export const ROLE_REPLY: RespReply = ['master', 0, []]

export function helloReply(proto: RespVersion, id: number): RespReply {
  const facts = {
    server: 'redis',
    version: REDIS_VERSION,
    proto,
    id,
    mode: 'standalone',
    role: 'master',
    modules: [],
  }
  return new Map<string, RespReply>(Object.entries(facts))
}

export function infoReply(sections: readonly string[]): string {
  const wanted = sections.map((section) => section.toLowerCase())
  const wantsAll =
    wanted.length === 0 || wanted.some((name) => ['all', 'default', 'everything'].includes(name))
  return Object.entries(INFO_SECTIONS)
    .filter(([name]) => wantsAll || wanted.includes(name.toLowerCase()))
    .map(([name, lines]) => `# ${name}\r\n${lines.join('\r\n')}\r\n`)
    .join('\r\n')
}
