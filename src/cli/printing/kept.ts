import type { Kept } from '../../cluster/recovery/backup/restore.js'
import { formatCount } from './count.js'

/** Summarizes the state that a restore or salvage has kept. */
export function keptText(kept: Kept): string {
  const policy = [
    formatCount(kept.roles, 'role'),
    formatCount(kept.users, 'user'),
    formatCount(kept.tokens, 'token'),
  ]
  const names = [
    formatCount(kept.storedResults, 'stored result'),
    formatCount(kept.suspensions, 'suspension'),
    formatCount(kept.cooldowns, 'cooldown'),
    formatCount(kept.interventions, 'intervention'),
  ]
  const state = kept.hasAccessControl ? 'on' : 'off'
  return `Kept: ${names.join(', ')}.\nAccess control is ${state}: ${policy.join(', ')}.`
}
