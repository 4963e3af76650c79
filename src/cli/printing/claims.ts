import type { ClaimInfo, InterventionInfo } from '../../client/index.js'

/** Returns a claim's label and owner: `backup.sh (anna@web-1 pid 17)`. */
export function ownerText({
  label,
  sessionLabel,
  sessionId,
}: Pick<ClaimInfo, 'label' | 'sessionLabel' | 'sessionId'>): string {
  const owner = sessionLabel === '' ? `session ${sessionId}` : sessionLabel
  return label === '' ? owner : `${label} (${owner})`
}

/** Returns the mode, or for a semaphore the permits, as in `2 of 5`. */
export function modeText({
  mode,
  permits,
  capacity,
}: Pick<ClaimInfo, 'mode' | 'permits' | 'capacity'>): string {
  return mode === 'permits' ? `${permits} of ${capacity}` : mode
}

/** Spells the kind like a command: `force-release`. */
export function interventionText({ kind }: InterventionInfo): string {
  return kind.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}
