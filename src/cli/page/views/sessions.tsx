import type { NameInfo } from '../../../client/reading/info.js'
import { SESSIONS } from '../../printing/sessions.js'
import { waitChain } from '../../printing/wait-chain.js'
import { CALLS } from '../calls.js'
import { useLive } from '../live.js'
import { linkToName, namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { Problem } from './problem.js'
import { Table } from './table.js'
import { Waits } from './waits.js'

const PAGE_SIZE = 1_000

/** The sessions of clients, the oldest first. */
export function Sessions({ nodes }: { readonly nodes: Nodes }) {
  const live = useLive(() => nodes.call(CALLS.listSessions, { after: 0, pageSize: PAGE_SIZE }), 'sessions')
  const { value } = live
  return (
    <section>
      <h1>Sessions</h1>
      <Problem of={live} />
      <Table
        caption="Sessions"
        columns={SESSIONS}
        rows={value?.sessions ?? []}
        linkOf={({ id }) => `#/session/${id}`}
      />
      {value?.sessions.length === 0 && <p class="note">No sessions are open.</p>}
      {value?.hasMore && <p class="note">These are the oldest {value.sessions.length} sessions.</p>}
    </section>
  )
}

interface SessionProps {
  readonly nodes: Nodes
  readonly id: number
}

/** What a session holds, and what it waits for. */
export function Session({ nodes, id }: SessionProps) {
  const live = useLive(async () => {
    const [{ sessions }, names] = await Promise.all([
      nodes.call(CALLS.listSessions, { after: id - 1, pageSize: 1 }),
      namesIn(nodes, ''),
    ])
    return { session: sessions.find((session) => session.id === id), names }
  }, `session ${id}`)
  const { value } = live
  const isOf = (claims: NameInfo['holders']): boolean => claims.some(({ sessionId }) => sessionId === id)
  const names = value?.names ?? []
  const held = names.filter(({ holders, members }) => isOf(holders) || isOf(members))
  const awaited = names.filter(({ waiters }) => isOf(waiters))
  return (
    <section>
      <h1>Session {id}</h1>
      <Problem of={live} />
      {value !== undefined && value.session === undefined && <p class="note">It is not open any more.</p>}
      {value?.session && <Table caption="Session" columns={SESSIONS} rows={[value.session]} />}
      {held.length > 0 && <h2>Holds</h2>}
      <ul>
        {held.map(({ name }) => (
          <li key={name}>
            <a href={linkToName(name)}>{name}</a>
          </li>
        ))}
      </ul>
      {awaited.length > 0 && <h2>Waits for</h2>}
      {awaited.map((state) => (
        <Waits key={state.name} name={state.name} holders={waitChain(state, names)} />
      ))}
    </section>
  )
}
