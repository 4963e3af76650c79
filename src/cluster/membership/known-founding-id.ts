import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { IdentityStore } from '../../replica/ports/identity-store.js'

/**
 * The founding id of the cluster according to the machine, or the saved one until the machine has it after a restart. 0 if it
 * is not known.
 */
export function knownFoundingId({ founding }: ReadonlyMachine, { facts }: IdentityStore): number {
  return founding.id === 0 ? facts.foundingId : founding.id
}

/**
 * Saves the founding id once the machine has it. A node that restarts has only applied its checkpoint, and must not take nodes of a
 * new cluster with the same name for members whose disks were emptied.
 */
export async function saveFoundingId({ founding }: ReadonlyMachine, identity: IdentityStore): Promise<void> {
  const { id } = founding
  if (id === 0 || id === identity.facts.foundingId) return
  await identity.save({ ...identity.facts, foundingId: id })
}
