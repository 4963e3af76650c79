import { join } from 'node:path'
import type { NodeConfig } from '../../platform/config/config.js'
import { clientAddressForNodes } from '../../platform/net/address.js'
import type { Contact } from '../../replica/ports/identity-store.js'
import { contactsIn } from '../../storage/node-disk/index.js'

export async function otherNodesOf({ id, nodes, data }: NodeConfig): Promise<Contact[]> {
  const unlisted = (await contactsIn(data)).filter((contact) => nodes.every((node) => node.id !== contact.id))
  return [...nodes.filter((node) => node.id !== id), ...unlisted]
}

/** Returns the addresses at which this node reaches the client ports of the other nodes. */
export async function othersOf(config: NodeConfig): Promise<string[]> {
  return (await otherNodesOf(config)).map(clientAddressForNodes)
}

/** Returns the credentials that this node uses as a client of other nodes: see `ConnectOptions`. */
export function tlsOf({ tls }: NodeConfig): string {
  return tls === undefined ? '' : join(tls, 'client')
}
