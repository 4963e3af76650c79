/** Compares the clients for Python, Go and Java with the libraries that their users would otherwise choose. */
import { availableParallelism } from 'node:os'
import { INTERFACES, MANY_WORKERS, workloadOf } from './interfaces/interfaces.js'
import { type AlternationTimes, alternate } from './peers/alternation.js'
import type { ComparisonRow } from './peers/compare.js'
import { etcd } from './peers/systems/etcd.js'
import { lockkeeper } from './peers/systems/lockkeeper.js'
import { curatorLibrary, etcdLibrary, pythonLibrary } from './peers/systems/peer-libraries.js'
import { zookeeper } from './peers/systems/zookeeper.js'
import type { Entrant } from './peers/turns.js'

/** The heaviest load comes first, because it warms up the servers. */
export const LANGUAGE_WORKLOADS = {
  many: workloadOf('own', MANY_WORKERS),
  contended: workloadOf('hot', MANY_WORKERS),
  one: workloadOf('own', 1),
}

export const LANGUAGE_TIMES: AlternationTimes = {
  firstWarmUpMs: 10_000,
  warmUpMs: 500,
  measuredMs: 1_500,
  roundsMin: 10,
  durationMsMin: 0,
}

export interface LanguageFigures {
  readonly releases: readonly string[]
  readonly cores: number
  /** Each pair names two services of the rows. */
  readonly pairs: readonly (readonly [ours: string, theirs: string])[]
  readonly rows: readonly ComparisonRow[]
}

export async function measureLanguages(
  times: AlternationTimes,
  onProgress: (text: string) => void,
): Promise<LanguageFigures> {
  await using etcdNodes = await etcd.start((address) => address)
  await using zookeeperNodes = await zookeeper.start((address) => address)
  await using ourNodes = await lockkeeper.start((address) => address)
  const ours = (name: keyof typeof INTERFACES): Entrant => ({
    name,
    deployment: { ...ourNodes, driver: INTERFACES[name].driver() },
  })
  const languages = [
    {
      clients: [ours('Python, threads'), ours('Python, asyncio')],
      peers: [pythonLibrary('kazoo', zookeeperNodes), pythonLibrary('aetcd', etcdNodes)],
    },
    { clients: [ours('Go')], peers: [etcdLibrary(etcdNodes)] },
    { clients: [ours('Java')], peers: [curatorLibrary(zookeeperNodes)] },
  ]
  const entrants = languages.flatMap(({ clients, peers }) => [...clients, ...peers])
  return {
    releases: [ourNodes, etcdNodes, zookeeperNodes].map(({ release }) => release!),
    cores: availableParallelism(),
    pairs: languages.flatMap(({ clients, peers }) =>
      clients.flatMap((client) => peers.map((peer) => [client.name, peer.name] as const)),
    ),
    rows: await alternate(entrants, Object.values(LANGUAGE_WORKLOADS), times, onProgress),
  }
}
