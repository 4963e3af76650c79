import type { MachineRecord } from './generated.js'

/**
 * What happens to each kind of record when a backup is restored. Everything is kept unless it belongs to a
 * session or describes the nodes of the old cluster. An `ended` record is dropped too, but leaves the
 * cooldowns of a lost holder. For `adapted`, see `restoredSchedule`.
 */
export const AFTER_RESTORE: Readonly<
  Record<MachineRecord['kind'], 'kept' | 'adapted' | 'ended' | 'dropped' | 'derived'>
> = {
  summary: 'derived',
  access: 'kept',
  revocations: 'kept',
  storedResult: 'kept',
  suspension: 'kept',
  cooldown: 'kept',
  capacity: 'kept',
  schedule: 'adapted',
  interventions: 'kept',
  session: 'ended',
  claim: 'ended',
  slot: 'dropped',
  waiterGroup: 'dropped',
  members: 'dropped',
  disks: 'dropped',
}

/** Returns false for an unknown kind, so that the record is read and the restore fails. */
export function isDroppedByRestore(key: string): boolean {
  return AFTER_RESTORE[key.split('/', 1)[0] as MachineRecord['kind']] === 'dropped'
}
