import type { ClientHello } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../../connection/route.js'
import { UnreachableError } from '../../errors.js'
import type { Connector } from '../../ports.js'
import { areRivals, isAlone, type NodeSelf } from '../../reading/rivals.js'

/**
 * Returns the addresses to ask, before opening a session at `node`, whether another cluster has the same
 * name. The list is empty unless `node` is its cluster's only member, as after losing its disk.
 */
export function addressesToAsk(node: NodeSelf, address: string, { seeds, topology }: Route): string[] {
  if (!isAlone(node)) return []
  const own = [address, node.topology?.members[0]?.clientAddress, '']
  const known = new Set([...seeds, ...topology.members.map(({ clientAddress }) => clientAddress)])
  return [...known].filter((each) => !own.includes(each))
}

/**
 * Asks each address for its status. Resolves with an error if one is in a different cluster with the same
 * name as `node`'s, and otherwise with undefined. Never rejects.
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
 * Returns the founding id for an open session's hello. A recreated cluster then refuses with `WRONG_CLUSTER`,
 * instead of reporting the session as ended.
 */
export function foundingOf({ topology, cluster }: Route): Pick<ClientHello, 'foundingId'> {
  const foundingId = cluster?.foundingId
  return topology.members.length > 1 && foundingId !== undefined ? { foundingId } : {}
}
