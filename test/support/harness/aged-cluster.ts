import type { Entry } from '../../../raft/index.js'
import { LocalCluster, type LocalClusterOptions } from '../../../src/cli/local-cluster/local-cluster.js'
import { decodePayload, encodePayload } from '../../../src/replica/payload.js'
import { openLog } from '../../../src/storage/log/index.js'
import { write } from '../suites/log-store-suite.js'

/** An idle cluster with sessions writes this many entries in a day. They exceed any window that a version has kept by default. */
const ENTRIES = 250_000
const ENTRIES_PER_WRITE = 5_000
const ENTRY_EVERY_MS = 350

/**
 * Starts a cluster that has written a day's small entries, in a few seconds. The entries are added to the logs of the stopped
 * nodes, which apply them and write checkpoints as usual. Then they restart with `env`, and as the program `main`.
 */
export async function agedCluster(
  options: LocalClusterOptions = {},
  env: NodeJS.ProcessEnv = {},
  main?: string,
): Promise<LocalCluster> {
  const cluster = await LocalCluster.start(options)
  try {
    await cluster.settled()
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    await addEntries(cluster, options.clusterId ?? 'local')
    await Promise.all(cluster.nodes.map((node) => node.start()))
    await cluster.settled()
    await Promise.all(cluster.nodes.map((node) => node.stop()))
    await Promise.all(cluster.nodes.map((node) => node.start(env, main)))
    await cluster.settled()
    return cluster
  } catch (error) {
    await cluster.stop()
    throw error
  }
}

/** All logs become the longest one, continued in its last term. */
async function addEntries(cluster: LocalCluster, clusterId: string): Promise<void> {
  const nodes = await Promise.all(
    cluster.nodes.map(async ({ id }) => {
      const { log } = await openLog(cluster.dataDirectory(id), { clusterId, nodeId: id })
      return { log, entries: [...(await log.load()).entries] }
    }),
  )
  const longest = nodes.map(({ entries }) => entries).sort((a, b) => b.length - a.length)[0]!
  const all = [...longest, ...idleEntriesAfter(longest)]
  for (const { log, entries } of nodes) {
    for (let from = entries.length; from < all.length; from += ENTRIES_PER_WRITE)
      await log.write(write({ entries: all.slice(from, from + ENTRIES_PER_WRITE) }))
    await log.close()
  }
}

function idleEntriesAfter(entries: readonly Entry[]): Entry[] {
  const { index, term } = entries.at(-1)!
  const stamped = entries.filter(({ payload, config }) => payload.length > 0 && config === undefined)
  const { at } = decodePayload(stamped.at(-1)!.payload)
  return Array.from({ length: ENTRIES }, (_, k) => ({
    index: index + 1 + k,
    term,
    payload: encodePayload(at + k * ENTRY_EVERY_MS, []),
  }))
}
