import { type ClaimInfo, type NameInfo, toNameInfo } from '../../../client/reading/info.js'
import { formatDuration } from '../../printing/durations.js'
import { conditionOf, conditionOfWait, kindOf, waitToneOf } from '../../printing/kinds.js'
import { HOLDERS, INTERVENTIONS, MEMBERS, numbered, unavailability, WAITERS } from '../../printing/name.js'
import { printable } from '../../printing/table.js'
import { queueLines } from '../../printing/why.js'
import { CALLS } from '../calls.js'
import { claimHistory } from '../claim-history.js'
import { LOCK_INTERVENTIONS } from '../interventions.js'
import { useLive } from '../live.js'
import { namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { linkToSchedule } from '../route.js'
import { Intervene, useInterventions } from './intervene.js'
import { Badge, ClientLink, Escaped, EscapedLines, EscapedName, KindIcon, WaitMeter } from './marks.js'
import { kindText } from './name-columns.js'
import { Facts, Panel } from './panel.js'
import { Problem, unreadText } from './problem.js'
import { type PageColumn, Table, withViews } from './table.js'
import { Timeline } from './timeline.js'
import { UnknownOutcome } from './unknown-outcome.js'
import { Waits } from './waits.js'

interface NameProps {
  readonly nodes: Nodes
  readonly name: string
}

export function Name({ nodes, name }: NameProps) {
  const live = useLive(async () => {
    const names = await namesIn(nodes, '')
    // Read this name after the listing, so that the timeline shows nothing newer than `state`.
    const { name: own, schedule } = await nodes.call(CALLS.getName, { name })
    const state = toNameInfo(own!)
    const nowMs = Date.now()
    claimHistory.record([state], nowMs)
    return { state, schedule, names, nowMs, spans: claimHistory.of(name) }
  }, `name ${name}`)
  const interventions = useInterventions(nodes, name, LOCK_INTERVENTIONS)
  const state = live.value?.state
  return (
    <>
      <div class="heading">
        <KindIcon kind={state ? kindOf(state) : 'unused'} />
        <div>
          <h1 class="name">
            <EscapedName text={name} />
          </h1>
          <p class="note">
            {state && <Badge of={conditionOf(state)} />} {state ? kindText(state) : unreadText(live)}{' '}
            {live.value?.schedule && <a href={linkToSchedule(name)}>See its schedule</a>}
          </p>
        </div>
        {state && <Intervene nodes={nodes} state={state} of={interventions} />}
      </div>
      <Problem of={live} />
      {live.value && (
        <>
          <Facts facts={factsOf(live.value.state)} />
          <Why {...live.value} />
          {live.value.spans.length > 0 && <Timeline {...live.value} />}
          <Details state={live.value.state} />
        </>
      )}
    </>
  )
}

/** Returns the summary figures. Usage is counted since the answering node started. */
function factsOf({ holderCount, waiterCount, memberCount, usage }: NameInfo): [string, string][] {
  const {
    grants = 0,
    waitedMs = 0,
    waitedMsMax = 0,
    releases = 0,
    heldMs = 0,
    heldMsMax = 0,
    gaveUp = 0,
  } = usage ?? {}
  const times = (count: number, sumMs: number, maxMs: number): string =>
    count === 0 ? '–' : `${formatDuration(sumMs / count)} / ${formatDuration(maxMs)}`
  return [
    holderCount === 0 && memberCount > 0
      ? ['Members', String(memberCount)]
      : ['Holders', String(holderCount)],
    ['Waiting', String(waiterCount)],
    ['Grants so far', grants.toLocaleString('en')],
    ['Gave up waiting', gaveUp.toLocaleString('en')],
    ['Past waits, mean / max', times(grants, waitedMs, waitedMsMax)],
    ['Past holds, mean / max', times(releases, heldMs, heldMsMax)],
  ]
}

function Why({ state, names }: { readonly state: NameInfo; readonly names: readonly NameInfo[] }) {
  if (state.holderCount + state.waiterCount === 0 && unavailability(state) === undefined) return null
  return (
    <Panel title="Why is it not free?" aside={<p class="note">{printable(queueLines(state)[0]!)}</p>}>
      <Waits state={state} names={names} waiter={state.waiters[0]} />
    </Panel>
  )
}

function Details({ state }: { readonly state: NameInfo }) {
  const { holders, waiters, members, interventions, storedResult } = state
  const isExpected = waitToneOf(state) === 'quiet'
  const queue = withViews(WAITERS, {
    'WAITING FOR': ({ elapsedMs }) => (
      <WaitMeter ms={elapsedMs} tone={isExpected ? 'quiet' : conditionOfWait(elapsedMs).tone} />
    ),
  })
  return (
    <>
      {state.unknownKey !== undefined && (
        <UnknownOutcome name={state.unknownKey} description={state.description} />
      )}
      {storedResult && state.unknownKey === undefined && (
        <Panel
          title="Stored result"
          aside={
            <p class="note">
              Done with token {storedResult.token}, and stored for {formatDuration(state.storedResultLeftMs)}.
            </p>
          }
        >
          <pre>
            <EscapedLines text={storedResult.data} />
          </pre>
        </Panel>
      )}
      <Claims title="Holders" columns={HOLDERS} claims={holders} count={state.holderCount} />
      <Claims title="Queue" columns={queue} claims={waiters.map(numbered)} count={state.waiterCount} />
      <Claims title="Members" columns={MEMBERS} claims={members} count={state.memberCount} />
      {interventions.length > 0 && (
        <Panel title="Interventions">
          <Table
            caption="Interventions"
            columns={INTERVENTIONS}
            rows={interventions}
            keyOf={(row) => interventions.indexOf(row)}
          />
        </Panel>
      )}
    </>
  )
}

interface ClaimsProps<Row> {
  readonly title: string
  readonly columns: readonly PageColumn<Row>[]
  readonly claims: readonly Row[]
  /** The total number of claims, of which `claims` may list only the first. */
  readonly count: number
}

function Claims<Row extends ClaimInfo>({ title, columns, claims, count }: ClaimsProps<Row>) {
  if (count === 0) return null
  const client = (claim: Row) => (
    <span class="lines">
      <ClientLink claim={claim} />{' '}
      <small>
        <Escaped text={claim.label} />
      </small>
    </span>
  )
  return (
    <Panel title={title}>
      <Table
        caption={title}
        columns={withViews(columns, { CLIENT: client })}
        rows={claims}
        keyOf={({ id }) => id}
      />
      {count > claims.length && (
        <p class="foot">
          These are the first {claims.length} of {count}. "lockkeeper show" lists all.
        </p>
      )}
    </Panel>
  )
}
