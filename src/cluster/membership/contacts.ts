import { isDeepStrictEqual } from 'node:util'
import type { NodeId } from '../../../raft/index.js'
import { numberOf } from '../../platform/member-id.js'
import type { Contact, IdentityStore } from '../../replica/ports/identity-store.js'
import type { Hello } from '../transport/index.js'
import type { ClusterMember } from './directory.js'

export async function saveMembers(
  self: NodeId,
  members: readonly ClusterMember[],
  identity: IdentityStore,
): Promise<void> {
  // While one incarnation of a node replaces another, both are members. The later one's addresses are kept.
  const nodes = new Map(
    members.map(({ id, peer, client }) => [numberOf(id), { id: numberOf(id), peer, client }]),
  )
  nodes.delete(numberOf(self))
  await save([...nodes.values()], identity)
}

/** Adds the sender of a hello to the contacts, because a node with an empty disk may know no other node. */
export async function saveSender({ from, address, client }: Hello, identity: IdentityStore): Promise<void> {
  const { contacts = [] } = identity.facts
  const id = numberOf(from)
  if (contacts.every((contact) => contact.id !== id))
    await save([...contacts, { id, peer: address, client }], identity)
}

async function save(nodes: readonly Contact[], identity: IdentityStore): Promise<void> {
  const contacts = nodes.filter(({ peer, client }) => peer !== '' && client !== '')
  if (!isDeepStrictEqual(contacts, identity.facts.contacts ?? []))
    await identity.save({ ...identity.facts, contacts })
}
