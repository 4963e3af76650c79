import type { ClientHello } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../../connection/route.js'
import { UnreachableError } from '../../errors.js'
import type { Connector } from '../../ports.js'
import { areRivals, isAlone, type NodeSelf } from '../../reading/rivals.js'

/**
 * Returns the addresses to ask about a rival cluster before a session is opened at `node`. There are none
 * unless `node` is its cluster's only member, in which case it may have lost its disk and founded a new
 * cluster.
 */
export function addressesToAsk(node: NodeSelf, address: string, { seeds, topology }: Route): string[] {
  if (!isAlone(node)) return []
  const own = [address, node.topology?.members[0]?.clientAddress, '']
  const known = new Set([...seeds, ...topology.members.map(({ clientAddress }) => clientAddress)])
  return [...known].filter((each) => !own.includes(each))
}

/**
 * Asks the addresses for their status, and resolves with an error if one of them is in a rival cluster of
 * `node`. Resolves with undefined otherwise, and never rejects.
 */
export function findRival(
  connector: Pick<Connector, 'call'>,
  node: NodeSelf,
  addresses: readonly string[],
  timeoutMs: number,
): Promise<UnreachableError | undefined> {
  return new Promise((resolve) => {
    const asked = addresses.map(async (address) => {
      if (!areRivals(node, await connector.call(address, 'getStatus', {}, timeoutMs))) return
      const problem = `this node is alone, and ${address} is in another cluster with the name '${node.clusterId}'`
      resolve(new UnreachableError(`${problem}; see "lockkeeper status"`))
    })
    void Promise.allSettled(asked).then(() => resolve(undefined))
  })
}

/**
 * Returns the founding id for the hello of an open session, so that a rival cluster cannot end the session:
 * see `ClientHello.foundingId`.
 */
export function foundingOf({ topology, cluster }: Route): Pick<ClientHello, 'foundingId'> {
  const foundingId = cluster?.foundingId
  return topology.members.length > 1 && foundingId !== undefined ? { foundingId } : {}
}
