import { useRef } from 'preact/hooks'
import { type NameInfo, toNameInfo } from '../../../client/reading/info.js'
import { ownerText } from '../../printing/claims.js'
import { HOLDERS, INTERVENTIONS, MEMBERS, numbered, USAGE, usageRows, WAITERS } from '../../printing/name.js'
import { waitChain } from '../../printing/wait-chain.js'
import { queueText } from '../../printing/why.js'
import { CALLS } from '../calls.js'
import { useLive } from '../live.js'
import { namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { Intervene } from './intervene.js'
import { Problem } from './problem.js'
import { Table } from './table.js'
import { Waits } from './waits.js'

interface NameProps {
  readonly nodes: Nodes
  readonly name: string
}

/** Everything about one name: who holds it, who waits, and why. */
export function Name({ nodes, name }: NameProps) {
  const live = useLive(async () => {
    const [{ name: state }, names] = await Promise.all([
      nodes.call(CALLS.getName, { name }),
      namesIn(nodes, ''),
    ])
    return { state: toNameInfo(state!), names }
  }, `name ${name}`)
  const { value } = live
  const grants = useGrants(value?.state)
  return (
    <section>
      <h1>{name}</h1>
      <Problem of={live} />
      {value && (
        <>
          <p class="summary">{queueText(value.state)}</p>
          <Intervene nodes={nodes} name={name} isSuspended={value.state.suspension !== undefined} />
          {value.state.waiterCount > 0 && (
            <>
              <h2>Why is it not free?</h2>
              <Waits name={name} holders={waitChain(value.state, value.names)} />
            </>
          )}
          <Details state={value.state} />
          {grants.length > 0 && (
            <>
              <h2>Recent grants, looked at once a second</h2>
              <Table caption="Grants" columns={GRANTS} rows={grants} />
            </>
          )}
        </>
      )}
    </section>
  )
}

function Details({ state }: { readonly state: NameInfo }) {
  const { holders, waiters, members, interventions, usage } = state
  const tables = [
    { title: 'Holders', table: <Table caption="Holders" columns={HOLDERS} rows={holders} />, rows: holders },
    {
      title: 'Queue',
      table: <Table caption="Queue, the next first" columns={WAITERS} rows={waiters.map(numbered)} />,
      rows: waiters,
    },
    { title: 'Members', table: <Table caption="Members" columns={MEMBERS} rows={members} />, rows: members },
    {
      title: 'Interventions',
      table: <Table caption="Interventions" columns={INTERVENTIONS} rows={interventions} />,
      rows: interventions,
    },
    ...(usage === undefined ? [] : [usageTable(usageRows(usage))]),
  ]
  return (
    <>
      {tables.map(
        ({ title, table, rows }) =>
          rows.length > 0 && (
            <div key={title}>
              <h2>{title}</h2>
              {table}
            </div>
          ),
      )}
    </>
  )
}

function usageTable(rows: ReturnType<typeof usageRows>) {
  return { title: 'Usage', table: <Table caption="Usage" columns={USAGE} rows={rows} />, rows }
}

interface Grant {
  readonly at: string
  readonly token: number
  readonly owner: string
}

const GRANTS_MAX = 20
const GRANTS = [
  { title: 'AT', cell: ({ at }: Grant) => at },
  { title: 'TOKEN', align: 'right', cell: ({ token }: Grant) => String(token) },
  { title: 'CLIENT', cell: ({ owner }: Grant) => owner },
] as const

/** The holders that were seen, the newest first. Between two readings there may have been more. */
function useGrants(state: NameInfo | undefined): readonly Grant[] {
  const seen = useRef<{ readonly name: string; readonly grants: readonly Grant[] }>(undefined)
  if (state === undefined) return []
  const before = seen.current?.name === state.name ? seen.current.grants : []
  const known = new Set(before.map(({ token }) => token))
  const fresh = state.holders
    .filter(({ token }) => !known.has(token))
    .map((holder) => ({
      at: new Date(Date.now() - holder.elapsedMs).toLocaleTimeString(),
      token: holder.token,
      owner: ownerText(holder),
    }))
  const grants = [...fresh.reverse(), ...before].slice(0, GRANTS_MAX)
  seen.current = { name: state.name, grants }
  return grants
}
