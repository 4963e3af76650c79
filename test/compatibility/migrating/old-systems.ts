import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { JAVA_TOOLS } from '../../../scripts/cluster/client-tools.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { version } from '../../../src/platform/version.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import type { PageProject } from '../../support/page-project.js'
import { DatabaseServer } from '../guards/database-server.js'

/** As Debian installs them. That of ZooKeeper refers to the others that it needs, among them Jackson. */
const JARS = ['zookeeper', 'curator-client', 'curator-framework', 'curator-recipes', 'guava'].map(
  (name) => `/usr/share/java/${name}.jar`,
)
const START_MS_MAX = 90_000

export const CLASS_PATH = ['.', join(JAVA_TOOLS, `lib/lockkeeper-client-${version}.jar`), ...JARS].join(':')
const javaWith = (classPath: string) => ['java', '-XX:TieredStopAtLevel=1', '-cp', classPath]
export const JAVA = javaWith(CLASS_PATH)
export const NO_JAVA =
  needs('java', 'javac') || (!JARS.every(existsSync) && 'needs the jars of Curator and ZooKeeper')

/** A server that people migrate from. */
export interface OldSystem {
  readonly server: AsyncDisposable
  /** Where the programs of the guide find it. */
  readonly env: NodeJS.ProcessEnv
  /** A command that succeeds once it grants locks. None if it does already. */
  readonly probe?: readonly string[]
}

export async function untilReady(project: PageProject, { env, probe }: OldSystem): Promise<void> {
  if (probe === undefined) return
  await eventually(probe.join(' '), START_MS_MAX, async () => {
    await using program = project.start(probe, env)
    return (await program.ended(START_MS_MAX)).code === 0 || undefined
  })
}

export async function redis(): Promise<OldSystem> {
  const server = await DatabaseServer.redis()
  return { server, env: { REDIS_ADDRESS: new URL(server.url).host } }
}

export async function postgres(): Promise<OldSystem> {
  const server = await DatabaseServer.postgres()
  return { server, env: { DATABASE_URL: server.url } }
}

export async function etcd(project: PageProject): Promise<OldSystem> {
  const [client, peer] = (await freeAddresses(2)).map((address) => `http://${address}`)
  const server = project.start([
    'etcd',
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ])
  return { server, env: { ETCDCTL_ENDPOINTS: client }, probe: ['etcdctl', 'put', 'ready', 'yes'] }
}

export async function consul(project: PageProject): Promise<OldSystem> {
  const [http, rpc, gossip] = await freePorts(3)
  const ports = { http, server: rpc, serf_lan: gossip, serf_wan: -1, dns: -1, grpc: -1 }
  // Not `-dev`: its timeouts are too short for a busy machine.
  const config = {
    ports,
    server: true,
    bootstrap: true,
    data_dir: 'consul-data',
    bind_addr: '127.0.0.1',
    disable_update_check: true,
    performance: { raft_multiplier: 1 },
  }
  project.write('consul.json', JSON.stringify(config))
  const server = project.start(['consul', 'agent', '-config-file=consul.json'])
  return {
    server,
    env: { CONSUL_HTTP_ADDR: `127.0.0.1:${http}`, SHELL: '/bin/sh' },
    probe: ['consul', 'lock', 'ready', 'true'],
  }
}

export async function zookeeper(project: PageProject): Promise<OldSystem> {
  const [port] = await freePorts(1)
  project.write(
    'zoo.cfg',
    `clientPort=${port}\nclientPortAddress=127.0.0.1\ndataDir=./zookeeper\nadmin.enableServer=false`,
  )
  const server = project.start([
    ...javaWith(`${CLASS_PATH}:/usr/share/java/slf4j-simple.jar`),
    '-Dorg.slf4j.simpleLogger.logFile=System.out',
    'org.apache.zookeeper.server.ZooKeeperServerMain',
    './zoo.cfg',
  ])
  // A probe would not do: a connection that arrives during the start is neither served nor closed (ZOOKEEPER-5051).
  await server.line(/ContainerManager - Using checkIntervalMs/)
  return { server, env: { ZOOKEEPER: `127.0.0.1:${port}` } }
}

async function freePorts(count: number): Promise<number[]> {
  return (await freeAddresses(count)).map((address) => Number(address.split(':')[1]))
}
