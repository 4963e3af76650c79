/** A process that starts a cluster with the build of a checkout, and runs each load that it is sent with the client of that build. */

import { on } from 'node:events'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type LoadOptions, ownLocks, runLoad, TTL_MS } from './load.js'

type ClusterModule = typeof import('../../../src/cli/local-cluster/local-cluster.js')
type ClientModule = typeof import('../../../src/client/index.js')

/** Imports the first of these files that the build has. */
function importBuilt<Module>(...files: string[]): Promise<Module> {
  const path = files.map((file) => resolve(process.argv[2]!, 'dist', file)).find(existsSync)
  if (path === undefined) throw new Error(`${process.argv[2]} has none of ${files.join(', ')} in its build`)
  return import(pathToFileURL(path).href)
}

// The second is its place in older checkouts.
const { LocalCluster } = await importBuilt<ClusterModule>(
  'src/cli/local-cluster/local-cluster.js',
  'scripts/cluster/local-cluster.js',
)
const { connect } = await importBuilt<ClientModule>('src/client/index.js')
{
  await using cluster = await LocalCluster.start({ isSecure: process.argv[3] === 'tls' })
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS, tls: cluster.tls })
  process.send!('ready')
  for await (const [load] of on(process, 'message', { close: ['disconnect'] })) {
    const { figures } = await runLoad(load as LoadOptions, ownLocks([keeper]))
    if (process.connected) process.send!(figures)
  }
}
