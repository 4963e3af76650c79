import type { ClientHello } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../../connection/route.js'
import { UnreachableError } from '../../errors.js'
import type { Connector } from '../../ports.js'
import { areRivals, isAlone, type NodeSelf } from '../../reading/rivals.js'

/**
 * The addresses to ask before a session is opened at `address`. A node that has lost its disk may have founded a cluster of its
 * own, and a client that knows further nodes can notice that. There are none unless the node is alone.
 */
export function addressesToAsk(node: NodeSelf, address: string, { seeds, topology }: Route): string[] {
  if (!isAlone(node)) return []
  const own = [address, node.topology?.members[0]?.clientAddress, '']
  const known = new Set([...seeds, ...topology.members.map(({ clientAddress }) => clientAddress)])
  return [...known].filter((each) => !own.includes(each))
}

/** Resolves with why `node` must not be used; undefined if no reply within `timeoutMs` speaks against it. Never rejects. */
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

/** For the hello of an open session, which such a node must not end: see `ClientHello.foundingId`. */
export function foundingOf({ topology, cluster }: Route): Pick<ClientHello, 'foundingId'> {
  const foundingId = cluster?.foundingId
  return topology.members.length > 1 && foundingId !== undefined ? { foundingId } : {}
}
