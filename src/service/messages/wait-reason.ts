import type { Blocker, ExplainedWait, Obstacle } from '../../machine/inspection/reasons.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { WaitReason } from '../../protocol/lockkeeper/v1/lockkeeper.js'

const HIDDEN: WaitReason = {
  name: '',
  text: 'awaited together with a name that this client may not read',
  waitsForOwnHold: false,
}
const UNITS = [
  [3_600_000, 'h'],
  [60_000, 'm'],
  [1_000, 's'],
] as const

/** Explains a wait without revealing any name that the caller may not read. `now` is the cluster time. */
export function waitReason(
  { asker, obstacles, ownHold }: ExplainedWait,
  machine: ReadonlyMachine,
  now: number,
  isShown: (name: string) => boolean,
): WaitReason {
  const obstacle = obstacles.find(({ name }) => isShown(name))
  if (obstacle === undefined) return HIDDEN
  const who = ({ session: id }: Blocker): string =>
    id === asker
      ? 'this same program'
      : `${escaped(machine.sessions.get(id)!.label) || 'a client'} (session ${id})`
  const { name, kind } = obstacle
  const text = textOf(obstacle, who, now)
  if (ownHold === undefined) return { name, text, waitsForOwnHold: false }
  if (kind === 'holder' && obstacle.by.session === ownHold.session)
    return { name, text, waitsForOwnHold: true }
  const link = kind === 'waiter' ? ', which waits because the name is' : ', and'
  const own = `held by ${who(ownHold)} for ${roughly(now - ownHold.since)}`
  return { name, text: `${text}${link} ${own}`, waitsForOwnHold: true }
}

function textOf(obstacle: Obstacle, who: (blocker: Blocker) => string, now: number): string {
  switch (obstacle.kind) {
    case 'suspension': {
      const { until, note } = obstacle
      const left = until === undefined ? '' : ` for another ${roughly(until - now)}`
      return `suspended${left}${note === '' ? '' : ` with the note "${escaped(note)}"`}`
    }
    case 'cooldown':
      return `in cooldown for another ${roughly(obstacle.until - now)}`
    case 'holder': {
      const { by, others } = obstacle
      const rest = others > 0 ? `, and ${others} ${others === 1 ? 'other' : 'others'}` : ''
      return `held by ${who(by)} for ${roughly(now - by.since)}${rest}`
    }
    case 'waiter':
      return `queued behind ${who(obstacle.by)}`
  }
}

/**
 * Escapes control characters, so that another client's label or note can't forge a line in the caller's log.
 */
function escaped(text: string): string {
  return JSON.stringify(text)
    .slice(1, -1)
    .replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

function roughly(ms: number): string {
  const [size, unit] = UNITS.find(([each]) => ms >= 2 * each) ?? [1, 'ms']
  return `${Math.max(0, Math.round(ms / size))}${unit}`
}
