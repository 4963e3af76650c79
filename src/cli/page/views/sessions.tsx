import type { ClaimInfo, NameInfo } from '../../../client/reading/info.js'
import type { SessionState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { formatDuration } from '../../printing/durations.js'
import { SESSIONS } from '../../printing/sessions.js'
import { CALLS } from '../calls.js'
import { useLive } from '../live.js'
import { namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { linkToSession } from '../route.js'
import { Icon } from './icons.js'
import { Escaped } from './marks.js'
import { NAME_COLUMNS } from './name-columns.js'
import { Facts, Heading, Panel } from './panel.js'
import { Problem } from './problem.js'
import { type PageColumn, Table } from './table.js'
import { Waits } from './waits.js'

const PAGE_SIZE = 1_000
const HELD_MAX = 200
const CHAINS_MAX = 10

const clientText = ({ id, label }: SessionState): string => label || `session ${id}`

const SESSION_COLUMNS: readonly PageColumn<SessionState>[] = [
  {
    title: 'CLIENT',
    cell: clientText,
    view: (session) => (
      <span class="with-tile">
        <span class="tile round">
          <Icon name="client" />
        </span>
        <a href={linkToSession(session.id)}>
          <Escaped text={clientText(session)} />
        </a>
      </span>
    ),
  },
  ...SESSIONS.filter(({ title }) => title !== 'CLIENT'),
]

export function Sessions({ nodes }: { readonly nodes: Nodes }) {
  const live = useLive(() => nodes.call(CALLS.listSessions, { after: 0, pageSize: PAGE_SIZE }), 'sessions')
  const { value } = live
  return (
    <>
      <Heading
        icon="group"
        title="Sessions"
        note="When the TTL of a session runs out, all that it holds is released."
      />
      <Problem of={live} />
      <Panel title="Open sessions" aside={<p class="note">The oldest come first.</p>}>
        <Table
          caption="Sessions"
          columns={SESSION_COLUMNS}
          rows={value?.sessions ?? []}
          keyOf={({ id }) => id}
        />
        {value?.sessions.length === 0 && <p class="empty">No sessions are open.</p>}
        {value?.hasMore && <p class="foot">These are the oldest {value.sessions.length} sessions.</p>}
      </Panel>
    </>
  )
}

interface SessionProps {
  readonly nodes: Nodes
  readonly id: number
}

export function Session({ nodes, id }: SessionProps) {
  const live = useLive(async () => {
    const [{ sessions }, names] = await Promise.all([
      nodes.call(CALLS.listSessions, { after: id - 1, pageSize: 1 }),
      namesIn(nodes, ''),
    ])
    return { session: sessions.find((session) => session.id === id), names }
  }, `session ${id}`)
  const { session, names = [] } = live.value ?? {}
  const isOwn = ({ sessionId }: ClaimInfo): boolean => sessionId === id
  const held = names.filter(({ holders, members }) => holders.some(isOwn) || members.some(isOwn))
  const awaited = names.filter(({ waiters }) => waiters.some(isOwn))
  const title = session?.label || `Session ${id}`
  const note =
    live.value !== undefined && session === undefined ? 'It is not open any more.' : `Session ${id}`
  const first = (all: readonly NameInfo[], max: number) =>
    all.length > max && (
      <p class="note">
        The first {max} of {all.length}.
      </p>
    )
  return (
    <>
      <Heading icon="client" title={title} note={note} />
      <Problem of={live} />
      {session && <Facts facts={factsOf(session)} />}
      {awaited.length > 0 && (
        <Panel title="Waits for" aside={first(awaited, CHAINS_MAX)}>
          {awaited.slice(0, CHAINS_MAX).map((state) => (
            <Waits key={state.name} state={state} names={names} waiter={state.waiters.find(isOwn)} />
          ))}
        </Panel>
      )}
      {held.length > 0 && (
        <Panel title="Holds" aside={first(held, HELD_MAX)}>
          <Table
            caption="Holds"
            class="names"
            columns={NAME_COLUMNS}
            rows={held.slice(0, HELD_MAX)}
            keyOf={({ name }) => name}
          />
        </Panel>
      )}
    </>
  )
}

function factsOf({ heldCount, waitingCount, ageMs, ttlMs, ttlLeftMs }: SessionState): [string, string][] {
  return [
    ['Holding', String(heldCount)],
    ['Waiting', String(waitingCount)],
    ['Open for', formatDuration(ageMs)],
    ['TTL left', `${formatDuration(ttlLeftMs)} of ${formatDuration(ttlMs)}`],
  ]
}
