import type { MonthLedger } from './ledger.js'
import { peaksOfThirds } from './verdict.js'

/** Returns the totals of the ledger, in lines for people. */
export function reportOf(ledger: MonthLedger): string[] {
  const { events, charges, confirmations, storedOrders, listedOrders, unknownKeys, dues, payouts } = ledger
  const confirmed = new Set(confirmations.map(({ order }) => order))
  const paidDues = dues.filter((due) => payouts.some(({ dueMs }) => dueMs === due))
  const terms = new Set(ledger.reminders.match(/reminders with token \d+/g))
  const alerts = ledger.alerts?.map(({ name }) => name)
  return [
    `events      ${events.length}, of which ${events.filter(({ mayHarm }) => mayHarm).length} may harm work`,
    `charges     ${charges.length}: ${storedOrders.length} stored, ${confirmed.size} confirmed`,
    `operator    ${listedOrders.length} orders, ${ledger.listedPayouts.length} payouts and ${unknownKeys.length} keys were listed`,
    `payouts     ${paidDues.length} of ${dues.length}`,
    `cron job    ${ledger.cronRuns.filter((runs) => runs === 1).length} of ${ledger.cronRuns.length}`,
    `shipments   ${ledger.shipments.confirmed} confirmed, ${ledger.shipments.stored} stored`,
    `leaders     ${terms.size} terms`,
    `alerts      ${alerts === undefined ? 'not watched' : [...new Set(alerts)].join(', ')}`,
    ...Object.entries(ledger.sizes).map(
      ([name, samples]) => `peaks       ${peaksOfThirds(samples).join(', ')} ${name}`,
    ),
  ]
}
