import type { MachineRecord } from './generated.js'

/**
 * What happens to each kind of record when a backup is restored. `ended` records are dropped, but their
 * holders count as lost, so their cooldowns begin. For `adapted`, see `restoredSchedule`.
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

/**
 * True if a restore need not read this record. False for an unknown kind, so that reading it makes the
 * restore fail.
 */
export function isDroppedByRestore(key: string): boolean {
  return AFTER_RESTORE[key.split('/', 1)[0] as MachineRecord['kind']] === 'dropped'
}
