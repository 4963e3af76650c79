import { after, before } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../src/client/index.js'
import { configure } from '../support/harness/configure.js'
import { eventually } from '../support/harness/eventually.js'
import { STEP_MS_MAX } from './driver.js'

/**
 * A real node for the tests of one suite. It advertises an address that refuses connections, so a client that connects through a proxy has
 * no way around it.
 */
export class ProxiedNode {
  address = ''
  /** It refuses all connections. */
  nowhere!: TcpProxy
  /** A client that no fault affects. */
  other!: Keeper
  #cluster: LocalCluster | undefined

  constructor() {
    before(async () => {
      this.nowhere = await TcpProxy.listen()
      this.#cluster = await LocalCluster.create({ nodes: 1 })
      this.address = this.nowhere.target = this.#cluster.addresses
      this.nowhere.refuse()
      await configure(this.#cluster, 1, { client: this.nowhere.address, listen: { client: this.address } })
      await this.#cluster.node(1).start()
      this.other = await connect(this.address, { ttlMs: STEP_MS_MAX, connectTimeoutMs: STEP_MS_MAX })
    })
    after(async () => {
      await this.other?.close()
      await this.#cluster?.stop()
      await this.nowhere[Symbol.asyncDispose]()
    })
  }

  /** Waits until the name has this many holders and waiters. */
  has(name: string, holders: number, waiters: number) {
    return eventually(`${name} has ${holders} holders and ${waiters} waiters`, STEP_MS_MAX, async () => {
      const state = await this.other.get(name)
      return state.holderCount === holders && state.waiterCount === waiters ? state : undefined
    })
  }
}
