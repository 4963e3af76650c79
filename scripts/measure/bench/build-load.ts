/** A process that starts a cluster with the build of a checkout, and runs each load that it is sent with the client of that build. */

import { on } from 'node:events'
import { type LoadOptions, ownLocks, runLoad, TTL_MS } from './load.js'
import { clientOf, localClusterOf } from './other-build.js'

const LocalCluster = await localClusterOf(process.argv[2]!)
const { connect } = await clientOf(process.argv[2]!)
{
  await using cluster = await LocalCluster.start({ isSecure: process.argv[3] === 'tls' })
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS, tls: cluster.tls })
  process.send!('ready')
  for await (const [load] of on(process, 'message', { close: ['disconnect'] })) {
    const { figures } = await runLoad(load as LoadOptions, ownLocks([keeper]))
    if (process.connected) process.send!(figures)
  }
}
