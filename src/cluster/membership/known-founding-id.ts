import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { IdentityStore } from '../../replica/ports/identity-store.js'

/** Returns the founding id in the machine, or else the saved one, or 0 if neither is known. */
export function knownFoundingId({ founding }: ReadonlyMachine, { facts }: IdentityStore): number {
  return founding.id === 0 ? facts.foundingId : founding.id
}

/**
 * Saves the founding id once the machine has it, because the checkpoint may still lack it. Without the id, a
 * restarted node would mistake the nodes of a new cluster of the same name for members with emptied disks.
 */
export async function saveFoundingId({ founding }: ReadonlyMachine, identity: IdentityStore): Promise<void> {
  const { id } = founding
  if (id === 0 || id === identity.facts.foundingId) return
  await identity.save({ ...identity.facts, foundingId: id })
}
