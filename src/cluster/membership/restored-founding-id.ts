/**
 * The founding id of a restored cluster also encodes which backup it comes from. So a freshly restored node
 * can tell its own cluster from a live one of the same name, whose log it might otherwise overwrite.
 */
import type { Founding } from '../../machine/cluster/founding.js'

type AwaitedFounding = Pick<Founding, 'awaitedAfter'>

/**
 * The modulus is a prime, because `awaitedAfter` is usually a multiple of a power of two. It leaves 28 random
 * bits.
 */
const BACKUP_MARKS = 16_777_213

export function restoredFoundingId(randomId: number, { awaitedAfter }: AwaitedFounding): number {
  return Math.ceil(randomId / BACKUP_MARKS) * BACKUP_MARKS + (awaitedAfter % BACKUP_MARKS)
}

export function isFromBackup(foundingId: number, { awaitedAfter }: AwaitedFounding): boolean {
  return foundingId % BACKUP_MARKS === awaitedAfter % BACKUP_MARKS
}
