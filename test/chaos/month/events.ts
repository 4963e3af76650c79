import { setTimeout as sleep } from 'node:timers/promises'
import type { DatabaseServer } from '../../compatibility/guards/database-server.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Applications } from './applications.js'
import type { EventRules } from './ledger.js'
import { type MonthNodes, ROLES } from './nodes.js'
import type { OnCall } from './on-call.js'
import type { Provider } from './provider.js'

/** The full length, in minutes. Only such a run has alerts, and is long enough to judge growth. */
export const MONTH_MINUTES = 30
/** The default TTL is 10 s. */
const FREEZE_MS = 16_000

export interface Scene extends Applications {
  readonly nodes: MonthNodes
  readonly database: DatabaseServer
  readonly provider: Provider
  readonly onCall: OnCall
  /** How long a wrong role and a full quota last. */
  readonly mistakeMs: number
  oneOf<T>(choices: readonly T[]): T
}

export interface MonthEvent extends EventRules {
  /** In a whole month. A shorter run has fewer, but each kind at least once. */
  readonly times: number
  /** It begins within this share of the run. */
  readonly within?: number
  /** Resolves when it is over, and the system could have recovered. */
  happen(scene: Scene): Promise<unknown>
}

/** Nodes are restarted early, so that they then run long enough for a leak to show. */
const EARLY = 1 / 3

const ROUTINE: readonly MonthEvent[] = [
  {
    name: 'a deployment of the shop',
    times: 15,
    async happen({ shops, provider }) {
      for (const shop of shops.slice(0, -1)) await shop.deploy(() => provider.nextSlowChargeOf(shop.name))
    },
  },
  { name: 'a deployment in Python', times: 4, happen: ({ shippers }) => shippers[0]!.deploy() },
  { name: 'a deployment in Go', times: 4, happen: ({ shippers }) => shippers[1]!.deploy() },
  { name: 'a rolling restart', times: 1, within: EARLY, happen: ({ nodes }) => nodes.restartAll() },
  { name: 'a backup', times: 4, happen: ({ nodes }) => nodes.operate('lockkeeper backup shop.backup') },
  {
    name: 'a renewal of certificates',
    times: 2,
    happen: ({ nodes }) => nodes.operate('lockkeeper certs renew certs/nodes/*/* certs/clients/*'),
  },
  {
    name: 'a planned replacement of a disk',
    times: 1,
    within: EARLY,
    happen: async ({ nodes, oneOf }) =>
      nodes.replaceDisk(oneOf(nodes.cluster.others((await nodes.cluster.leader()).id))),
  },
  {
    name: 'a change of roles',
    times: 2,
    async happen({ nodes }) {
      for (const added of ['--allow read:catalogue/', ''])
        for (const role of ['shop', 'shipping'] as const)
          await nodes.operate(`lockkeeper role set ${role} ${ROLES[role]} ${added}`)
    },
  },
  {
    name: 'a restart of the database',
    times: 3,
    // The pruning does not wait for the database.
    possibleAlerts: ['LockkeeperScheduleFailed'],
    async happen({ database, provider, shops, oneOf }) {
      await provider.nextChargeOf(oneOf(shops).name)
      await database.restart()
    },
  },
]

const FAULTS: readonly MonthEvent[] = [
  {
    // Clients must not notice this fault, so it excuses nothing.
    name: 'a killed leader',
    times: 1,
    within: EARLY,
    async happen({ nodes }) {
      const leader = await nodes.cluster.leader()
      await leader.kill()
      await sleep(3_000)
      await nodes.startAgain(leader)
    },
  },
  {
    name: 'a killed application',
    times: 2,
    // Its second alert takes five minutes.
    within: 0.7,
    mayHarm: true,
    alerts: ['LockkeeperLocksLost', 'LockkeeperUnknownOutcome'],
    possibleAlerts: ['LockkeeperScheduleFailed'],
    async happen({ shops, shippers, provider, onCall, oneOf }) {
      const victims = [oneOf(shops.slice(0, -1)), oneOf(shippers)]
      const order = await provider.nextChargeOf(victims[0]!.name)
      await Promise.all(victims.map((victim) => victim.kill().then(() => victim.start())))
      await onCall.findKeyOf(order)
    },
  },
  {
    name: 'a frozen application',
    times: 2,
    mayHarm: true,
    alerts: ['LockkeeperLocksLost'],
    // When it continues, it stores its responses. A key stays unknown if its handler allows a retry, or its payout has timed out.
    possibleAlerts: ['LockkeeperUnknownOutcome', 'LockkeeperScheduleFailed'],
    async happen({ shops, shippers, provider, oneOf }) {
      const victims = [oneOf(shops), oneOf(shippers)]
      await provider.nextChargeOf(victims[0]!.name)
      await Promise.all(victims.map((victim) => victim.freeze(FREEZE_MS)))
    },
  },
  {
    name: 'a provider that sends no receipts',
    times: 1,
    within: 0.7,
    mayHarm: true,
    alerts: ['LockkeeperUnknownOutcome'],
    possibleAlerts: ['LockkeeperScheduleFailed'],
    async happen({ provider, onCall }) {
      const { payouts } = onCall.ledger
      const count = payouts.length
      provider.isGarbled = true
      await eventually('a payout is made', 60_000, () => payouts[count])
      provider.isGarbled = false
    },
  },
  {
    name: 'a wrong role',
    times: 1,
    mayHarm: true,
    alerts: ['LockkeeperPermissionsDenied'],
    possibleAlerts: ['LockkeeperScheduleFailed', 'LockkeeperScheduleOverdue'],
    async happen({ nodes, mistakeMs }) {
      await nodes.operate('lockkeeper role set shop --allow acquire,read:shops/')
      await sleep(mistakeMs)
      await nodes.operate(`lockkeeper role set shop ${ROLES.shop}`)
    },
  },
  {
    name: 'a full quota of results',
    times: 1,
    mayHarm: true,
    alerts: ['LockkeeperResultQuota'],
    possibleAlerts: ['LockkeeperScheduleFailed'],
    async happen({ nodes, mistakeMs, onCall }) {
      await nodes.operate('lockkeeper results --set-quota 1KiB')
      await sleep(mistakeMs)
      const status = await nodes.operate('lockkeeper status 2>&1; lockkeeper results --set-quota 64MiB >&2')
      if (!/quota/.test(status)) onCall.ledger.findings.push(`"status" did not warn of the quota: ${status}`)
    },
  },
]

/** Returns the events in their order, each with the earliest time of its start. */
export function planOf(minutes: number, random: () => number): { event: MonthEvent; atMs: number }[] {
  return [...ROUTINE, ...FAULTS]
    .flatMap((event) => Array<MonthEvent>(Math.ceil((event.times * minutes) / MONTH_MINUTES)).fill(event))
    .map((event) => ({ event, atMs: 54_000 * minutes * (event.within ?? 1) * random() }))
    .sort((a, b) => a.atMs - b.atMs)
}
