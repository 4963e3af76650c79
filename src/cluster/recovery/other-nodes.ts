import { join } from 'node:path'
import type { NodeConfig } from '../../platform/config/config.js'
import { clientAddressForNodes } from '../../platform/net/address.js'
import type { Contact } from '../../replica/ports/identity-store.js'
import { contactsIn } from '../../storage/node-disk/index.js'

/** The other nodes in the configuration, and then those that only the disk of this node knows. */
export async function otherNodesOf({ id, nodes, data }: NodeConfig): Promise<Contact[]> {
  const unlisted = (await contactsIn(data)).filter((contact) => nodes.every((node) => node.id !== contact.id))
  return [...nodes.filter((node) => node.id !== id), ...unlisted]
}

/** Where this node reaches their ports for clients. */
export async function othersOf(config: NodeConfig): Promise<string[]> {
  return (await otherNodesOf(config)).map(clientAddressForNodes)
}

/** The credentials of a node as a client of the others: see `ConnectOptions`. */
export function tlsOf({ tls }: NodeConfig): string {
  return tls === undefined ? '' : join(tls, 'client')
}
