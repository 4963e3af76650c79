/** What happened in a month, as the provider, the customers, the database, the logs and Prometheus have seen it. */

/** In ms of the wall clock, which the logs and the schedule use too. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

export interface EventRules {
  readonly name: string
  /** Work in progress may fail, be skipped or become unknown. It still must not happen twice. */
  readonly mayHarm?: boolean
  /** These must fire. */
  readonly alerts?: readonly string[]
  /** Only these may fire too. */
  readonly possibleAlerts?: readonly string[]
}

/** A run as `lockkeeper schedules --json` shows it. */
export interface RecordedRun {
  readonly outcome: string
  readonly dueMs: number
  readonly firstDueMs: number
  readonly token: number
  readonly exitCode?: number
}

export class MonthLedger {
  readonly events: (EventRules & Span)[] = []
  readonly charges: { id: string; order: number; atMs: number }[] = []
  readonly payouts: { dueMs: number; cents: number }[] = []
  /** The receipts that customers have got. */
  readonly confirmations: { id: string; order: number }[] = []
  /** The paid orders in the database at the end, before the operator has looked at them. */
  storedOrders: { order: number; id: string; cents: number; payoutMs: number | null }[] = []
  /** The orders that the operator's query has shown. */
  readonly listedOrders: number[] = []
  /** The same for payouts, by their due times. */
  readonly listedPayouts: number[] = []
  /** The due times at which the shop has found nothing to pay out. */
  emptyPayouts: number[] = []
  readonly unknownKeys: (Span & { key: string; description: string | undefined })[] = []
  /** The times at which a payout was due. */
  dues: number[] = []
  /** What the cluster has recorded, by the name of the schedule, and then by time and token. */
  readonly recordedRuns: Record<string, Record<string, RecordedRun>> = {}
  /** For each period of the crontab, how many hosts ran the job. */
  readonly cronRuns: number[] = []
  /** The periods that the cron job has stored through the procedure, in the order of their tokens. */
  storedCronRuns: number[] = []
  readonly shipments = { sent: 0, confirmed: 0, stored: 0 }
  /** The output of both candidates of the election. */
  reminders = ''
  /** Failed requests and commands, and errors and expired sessions in the logs of the nodes. */
  readonly troubles: (Span & { what: string })[] = []
  /** From when its condition held until it last fired. Undefined in a run without Prometheus. */
  alerts: (Span & { name: string })[] | undefined
  /** Samples at equal intervals, by the name of what was measured. Empty in a run that is too short to judge them. */
  readonly sizes: Record<string, (number | undefined)[]> = {}
  /** What has gone wrong for certain, whatever the event. */
  readonly findings: string[] = []
}
