import type { SessionState } from '../../client/index.js'
import { formatDuration } from './durations.js'
import { type Column, renderTable } from './table.js'

export const SESSIONS: readonly Column<SessionState>[] = [
  { title: 'SESSION', align: 'right', cell: ({ id }) => String(id) },
  { title: 'CLIENT', cell: ({ label }) => label },
  { title: 'OPEN FOR', align: 'right', cell: ({ ageMs }) => formatDuration(ageMs) },
  { title: 'TTL', align: 'right', cell: ({ ttlMs }) => formatDuration(ttlMs) },
  { title: 'TTL LEFT', align: 'right', cell: ({ ttlLeftMs }) => formatDuration(ttlLeftMs) },
  { title: 'HOLDING', align: 'right', cell: ({ heldCount }) => String(heldCount) },
  { title: 'WAITING', align: 'right', cell: ({ waitingCount }) => String(waitingCount) },
]

const USER: Column<SessionState> = { title: 'USER', cell: ({ user = '' }) => user }

export function sessionsText(sessions: readonly SessionState[]): string {
  if (sessions.length === 0) return 'No sessions are open.'
  return renderTable(sessions.some(({ user }) => user) ? [...SESSIONS, USER] : SESSIONS, sessions)
}
