/**
 * The founding id of a restored cluster also encodes its backup. A freshly restored node can thus recognise a
 * live cluster of the same name that has another origin, and does not overwrite that cluster's log.
 */
import type { Founding } from '../../machine/cluster/founding.js'

type AwaitedFounding = Pick<Founding, 'awaitedAfter'>

/**
 * The remainder modulo this number identifies the backup. It is a prime, because `awaitedAfter` is usually a
 * multiple of a power of two.
 */
const BACKUP_MARKS = 16_777_213

export function restoredFoundingId(randomId: number, { awaitedAfter }: AwaitedFounding): number {
  return Math.ceil(randomId / BACKUP_MARKS) * BACKUP_MARKS + (awaitedAfter % BACKUP_MARKS)
}

export function isFromBackup(foundingId: number, { awaitedAfter }: AwaitedFounding): boolean {
  return foundingId % BACKUP_MARKS === awaitedAfter % BACKUP_MARKS
}
