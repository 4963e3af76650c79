import { render } from 'preact'
import { useState } from 'preact/hooks'
import { conclusionOf, introductionText, PROTECTIONS, type SaleReport } from '../printing/sale.js'
import type { SaleOptions } from '../sale/sale.js'
import { SALE_LIMITS } from '../sale/sale-limits.js'
import type { SalePageState } from '../sale/sale-page.js'
import { useFigures } from './figures.js'
import { useLive } from './live.js'
import { Nodes } from './nodes.js'
import { Charts } from './views/chart.js'
import { Problem } from './views/problem.js'
import { TopBar } from './views/top-bar.js'

const LABELS: Readonly<Record<keyof SaleOptions, string>> = {
  stock: 'Items',
  buyers: 'Buyers',
  servers: 'Servers',
  pauses: 'Servers that freeze',
  crashes: 'Servers that crash',
  ttlMs: 'TTL of the locks (ms)',
}
const FIELDS = Object.keys(LABELS) as (keyof SaleOptions)[]

/** The charts read the cluster's metrics through this client. The sale's server forwards them. */
const nodes = new Nodes()

function SaleView() {
  const [starts, setStarts] = useState(0)
  const figures = useFigures(nodes)
  const [refusal, setRefusal] = useState<unknown>()
  const {
    value: state,
    problem,
    readAt,
  } = useLive(async () => (await (await fetch('state')).json()) as SalePageState, `state ${starts}`)
  const start = async (options: SaleOptions): Promise<void> => {
    const response = await fetch('start', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(options),
    })
    setRefusal(response.ok ? undefined : new Error(await response.text()))
    setStarts(starts + 1)
  }
  return (
    <>
      <TopBar>
        {state && (
          <a class="end" href={`${state.clusterUrl}/#/name/sale%2Fstock`}>
            The lock, in the page of the cluster →
          </a>
        )}
      </TopBar>
      <main>
        <div>
          <h1>Flash sale</h1>
          {state && <p class="note">{introductionText(state.options)}</p>}
        </div>
        <Problem of={{ problem: problem && new Error('The command lockkeeper sale has ended'), readAt }} />
        <Problem of={{ problem: refusal, readAt: undefined }} />
        {state && <Settings key={starts} state={state} start={start} />}
        <section class="sales" aria-live="polite">
          {state?.reports.map((report) => (
            <Outcome
              key={report.protection}
              report={report}
              stock={state.options.stock}
              isOver={!state.isRunning || report !== state.reports.at(-1)}
            />
          ))}
        </section>
        <Charts readings={figures} />
      </main>
    </>
  )
}

interface SettingsProps {
  readonly state: SalePageState
  readonly start: (options: SaleOptions) => Promise<void>
}

function Settings({ state: { options, isRunning }, start }: SettingsProps) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const data = new FormData(event.target as HTMLFormElement)
    const chosen = Object.fromEntries(FIELDS.map((field) => [field, Number(data.get(field))]))
    void start(chosen as unknown as SaleOptions)
  }
  return (
    <form class="settings" onSubmit={submit}>
      {FIELDS.map((field) => (
        <label key={field}>
          {LABELS[field]}
          <input name={field} type="number" {...SALE_LIMITS[field]} defaultValue={options[field]} required />
        </label>
      ))}
      <button type="submit" class="main" disabled={isRunning}>
        {isRunning ? 'The sale is running' : 'Start the sale'}
      </button>
    </form>
  )
}

interface OutcomeProps {
  readonly report: SaleReport
  readonly stock: number
  readonly isOver: boolean
}

/** Shows how many items were sold, and how many were oversold. */
function Outcome({ report, stock, isOver }: OutcomeProps) {
  const { protection, sold, oversold } = report
  const title = PROTECTIONS[protection]
  return (
    <article>
      <h2>{title[0]!.toUpperCase() + title.slice(1)}</h2>
      <p class={oversold > 0 ? 'oversold' : 'sold'}>{oversold} oversold</p>
      <div class="bar" aria-hidden="true">
        <div class="there" style={{ width: `${(100 * Math.min(sold, stock)) / Math.max(sold, stock)}%` }} />
        <div class="not-there" style={{ width: `${(100 * oversold) / Math.max(sold, stock)}%` }} />
      </div>
      <p class="note">
        {sold} sold, of {stock} that were there
      </p>
      {isOver && <p>{conclusionOf(report)}</p>}
    </article>
  )
}

render(<SaleView />, document.body)
