import { PAYOUT_EVERY_MS } from './installation.js'
import type { MonthLedger, Span } from './ledger.js'

/** Prometheus may notice a fault this long after its end. */
const ALERT_LAG_MS = 15_000
/** The peak of the last third of a run may exceed the peak before it by this factor and this amount. */
const LEVEL = { factor: 1.15, amount: 8 }

/** Returns each broken promise. */
export function findingsOf(ledger: MonthLedger): string[] {
  const judges = [judgeCharges, judgeHarm, judgeRuns, judgeRecords, judgeLeaders, judgeAlerts, judgeGrowth]
  return [...ledger.findings, ...judges.flatMap((judge) => [...judge(ledger)])]
}

function* judgeCharges({ charges, confirmations, storedOrders, listedOrders, shipments }: MonthLedger) {
  const charged = new Map<number, string>()
  const stored = new Map(storedOrders.map(({ order, id }) => [order, id]))
  for (const { order, id } of charges) {
    if (charged.has(order)) yield `order ${order} was charged twice`
    else if (stored.get(order) !== id && !listedOrders.includes(order))
      yield `the charge of order ${order} is neither stored nor listed`
    charged.set(order, charged.get(order) ?? id)
  }
  for (const { order, id } of [...confirmations, ...storedOrders])
    if (charged.get(order) !== id) yield `order ${order} has a receipt without a charge`
  for (const { order } of confirmations)
    if (!stored.has(order)) yield `order ${order} is confirmed, but not stored`
  if (confirmations.length === 0 || shipments.confirmed === 0) yield 'a service has confirmed nothing'
  if (shipments.stored < shipments.confirmed || shipments.stored > shipments.sent)
    yield `the shipments do not add up: ${JSON.stringify(shipments)}`
}

function* judgeHarm(ledger: MonthLedger) {
  const inDoubt = ledger.charges
    .filter(({ order }) => ledger.listedOrders.includes(order))
    .map(({ order, atMs }) => ({ ...around(atMs, 2_000), what: `order ${order} needed an operator` }))
  const unknown = ledger.unknownKeys.map((each) => ({ ...each, what: `the key ${each.key} became unknown` }))
  for (const harm of [...inDoubt, ...unknown, ...ledger.troubles])
    if (!isExcused(ledger, harm)) yield `${harm.what}, ${during(ledger, harm)}`
  for (const { key, description } of ledger.unknownKeys)
    if (key.startsWith('shop/payments/') && description === undefined) yield `the key ${key} names no order`
}

function* judgeRuns(ledger: MonthLedger) {
  const { dues, payouts, storedOrders, listedPayouts, cronRuns } = ledger
  for (const dueMs of new Set([...dues, ...payouts.map((payout) => payout.dueMs)])) {
    const due = new Date(dueMs).toISOString()
    const [paid, again] = payouts.filter((payout) => payout.dueMs === dueMs)
    const owed = storedOrders.reduce((sum, order) => sum + (order.payoutMs === dueMs ? order.cents : 0), 0)
    const span = around(dueMs, PAYOUT_EVERY_MS)
    if (listedPayouts.includes(dueMs) && !isExcused(ledger, span))
      yield `the payout of ${due} needed an operator, ${during(ledger, span)}`
    if (again !== undefined) yield `the payout of ${due} was made twice`
    if (paid?.cents === 0) yield `the payout of ${due} was made for nothing`
    if (paid === undefined && !ledger.emptyPayouts.includes(dueMs) && !isExcused(ledger, span))
      yield `the payout of ${due} was missed, ${during(ledger, span)}`
    if ((paid?.cents ?? 0) !== owed && !listedPayouts.includes(dueMs))
      yield `the payout of ${due} was ${paid?.cents ?? 0} cents instead of ${owed}`
  }
  for (const [period, runs] of cronRuns.entries())
    if (runs !== 1) yield `the cron job ran ${runs} times in period ${period}`
  if (ledger.storedCronRuns.join() !== [...cronRuns.keys()].join())
    yield `the cron job has stored the periods ${ledger.storedCronRuns} instead of each once`
}

/** The record of a schedule has a run or a reason for each time, and agrees with what the provider and the crontabs have seen. */
function* judgeRecords(ledger: MonthLedger) {
  const runsOf = (name: string) => Object.values(ledger.recordedRuns[name] ?? {})
  const recorded = runsOf('shop/payout')
  for (const dueMs of ledger.dues) {
    const due = new Date(dueMs).toISOString()
    const runs = recorded.filter((run) => (run.firstDueMs || run.dueMs) <= dueMs && dueMs <= run.dueMs)
    const isPaid = ledger.payouts.some((payout) => payout.dueMs === dueMs)
    const successes = runs.filter(({ outcome }) => outcome === 'succeeded').length
    const span = around(dueMs, PAYOUT_EVERY_MS)
    if (runs.length === 0) yield `the payout of ${due} has no record`
    else if (successes > 0 && !isPaid && !ledger.emptyPayouts.includes(dueMs))
      yield `the payout of ${due} is recorded as a success, but was not made`
    else if (isPaid && runs.every(({ outcome }) => outcome === 'skipped'))
      yield `the payout of ${due} is recorded as skipped, but was made`
    else if (successes !== 1 && !isExcused(ledger, span))
      yield `the payout of ${due} has ${successes} recorded successes, ${during(ledger, span)}`
  }
  const cronRuns = runsOf('payout').filter(
    ({ outcome, exitCode }) => outcome === 'succeeded' && exitCode === 0,
  )
  if (cronRuns.length !== ledger.cronRuns.length)
    yield `the cron job has ${cronRuns.length} recorded successes in ${ledger.cronRuns.length} periods`
}

/** A term ends when its leader says so, or when its process is halted. Only Go begins its lines with a date. */
function* judgeLeaders({ reminders }: MonthLedger) {
  let term: { token: number; language: string } | undefined
  let lastToken = 0
  for (const line of reminders.split('\n')) {
    const [, date, stopped, digits] =
      /^([\d/]+ \S+ )?(stopped )?sending reminders with token (\d+)$/.exec(line) ?? []
    const token = Number(digits)
    if (line.startsWith(`${term?.language} is halted`) || (stopped && token === term?.token)) term = undefined
    else if (!stopped && token > lastToken) {
      if (term !== undefined) yield `the leaders with the tokens ${term.token} and ${token} overlap`
      term = { token, language: date ? 'Go' : 'Python' }
      lastToken = token
    }
  }
  if (term === undefined) yield 'nobody leads at the end'
}

function* judgeAlerts(ledger: MonthLedger) {
  const { alerts, events } = ledger
  if (alerts === undefined) return
  for (const { name, fromMs } of alerts) {
    const onset = { fromMs: fromMs - ALERT_LAG_MS, toMs: fromMs }
    const causes = events.filter((event) => [event.alerts, event.possibleAlerts].flat().includes(name))
    if (!causes.some((event) => overlap(event, onset))) yield `${name} fired, ${during(ledger, onset)}`
  }
  for (const event of events)
    for (const name of event.alerts ?? []) {
      const noticed = { ...event, toMs: event.toMs + ALERT_LAG_MS }
      if (!alerts.some((alert) => alert.name === name && overlap(alert, noticed)))
        yield `${event.name} did not raise ${name}`
    }
}

/**
 * The memory of a node rises and falls in waves that can be longer than a third, and a restart begins a new one, so the second
 * third alone may be a trough. A leak has its highest earlier peak there anyway.
 */
function* judgeGrowth({ sizes }: MonthLedger) {
  for (const [name, samples] of Object.entries(sizes)) {
    const [first, second, last] = peaksOfThirds(samples)
    const before = Math.max(first!, second!)
    if (!(last! <= before * LEVEL.factor + LEVEL.amount)) yield `the ${name} grew from ${before} to ${last}`
  }
}

/** A third without a sample gives NaN. */
export function peaksOfThirds(samples: readonly (number | undefined)[]): number[] {
  return [0, 1, 2].map((third) => {
    const part = samples.slice((third * samples.length) / 3, ((third + 1) * samples.length) / 3)
    const known = part.filter((sample) => typeof sample === 'number')
    return known.length > 0 ? Math.max(...known) : Number.NaN
  })
}

function isExcused({ events }: MonthLedger, span: Span): boolean {
  return events.some((event) => event.mayHarm && overlap(event, span))
}

function during({ events }: MonthLedger, span: Span): string {
  const names = events.filter((event) => overlap(event, span)).map(({ name }) => name)
  return names.length > 0 ? `during ${names.join(' and ')}` : 'between events'
}

function overlap(a: Span, b: Span): boolean {
  return a.fromMs <= b.toMs && b.fromMs <= a.toMs
}

function around(atMs: number, ms: number): Span {
  return { fromMs: atMs - ms, toMs: atMs + ms }
}
