import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import type { ConnectOptions, Keeper } from '../../../src/client/index.js'
import { connect } from '../../../src/client/index.js'
import { BreakableCluster } from '../../cluster/breakable-cluster.js'
import { ClientProxies } from '../../cluster/client-proxies.js'

/** A cluster of three nodes whose leader can fail in one particular way, repeatedly. */
export interface FailoverCluster extends AsyncDisposable {
  readonly cluster: LocalCluster
  /** Connects a client that knows all nodes and tries `first` first. */
  connect(first: NodeProcess, options: ConnectOptions): Promise<Keeper>
  /** Causes the failure before it returns. Resolves when the failure is complete; rejects if it went wrong. */
  fail(leader: NodeProcess): Promise<void>
  /** Ends the failure. The node then has to catch up. */
  heal(failed: NodeProcess): Promise<void>
}

/** The process of the leader is killed, and the system closes its sockets. */
export async function openKilled(isSecure: boolean): Promise<FailoverCluster> {
  return direct(await LocalCluster.start({ isSecure }), {
    fail: async (leader) => void (await leader.kill()),
    heal: (failed) => failed.start(),
  })
}

/** The process of the leader is frozen. The system keeps its sockets open and accepts data for them. */
export async function openFrozen(isSecure: boolean): Promise<FailoverCluster> {
  return direct(await LocalCluster.start({ isSecure }), {
    fail: async (leader) => leader.freeze(),
    heal: async (failed) => failed.thaw(),
  })
}

/** The leader is asked to stop, and shuts down gracefully. */
export async function openStopped(isSecure: boolean): Promise<FailoverCluster> {
  return direct(await LocalCluster.start({ isSecure }), {
    fail: async (leader) => {
      const exit = await leader.stop()
      if (exit?.code !== 0)
        throw new Error(`node ${leader.id} did not shut down gracefully: ${JSON.stringify(exit)}`)
    },
    heal: (failed) => failed.start(),
  })
}

/** The network silently drops all data from and to the leader, of peers and clients. All sockets stay open. */
export async function openCut(isSecure: boolean): Promise<FailoverCluster> {
  const peers = await BreakableCluster.start({ isSecure })
  const { cluster } = peers
  const clients = await ClientProxies.to(cluster)
  return {
    cluster,
    connect: (first, options) =>
      clients.connect({ ...options, tls: cluster.tls }, cluster.clientAddress(first.id)),
    fail: async (leader) => {
      peers.isolate(leader.id)
      clients.isolate(cluster.clientAddress(leader.id))
    },
    heal: async () => {
      peers.heal()
      clients.heal()
    },
    [Symbol.asyncDispose]: async () => {
      await clients[Symbol.asyncDispose]()
      await peers[Symbol.asyncDispose]()
    },
  }
}

function direct(cluster: LocalCluster, failure: Pick<FailoverCluster, 'fail' | 'heal'>): FailoverCluster {
  return {
    cluster,
    connect: (first, options) => {
      const others = cluster.others(first.id)
      return connect(
        [first, ...others].map(({ id }) => cluster.clientAddress(id)),
        { ...options, tls: cluster.tls },
      )
    },
    ...failure,
    [Symbol.asyncDispose]: () => cluster.stop(),
  }
}
