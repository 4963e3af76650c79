import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type pg from 'pg'
import { Prometheus } from '../../packaging/monitoring/prometheus.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Application } from './applications.js'
import { sampleSizes } from './growth.js'
import type { MonthLedger } from './ledger.js'
import { NameAges } from './name-ages.js'
import type { MonthNodes } from './nodes.js'

const ALERTS_EVERY_MS = 1_000
const SIZES_EVERY_MS = 30_000

/** Prometheus with the shipped alerts, unchanged, and samples of all sizes. Both go into the ledger. */
export class Monitoring implements AsyncDisposable {
  readonly #over = new AbortController()
  readonly #loops: Promise<void>[] = []
  #firing: readonly string[] = []
  #samples = 0

  private constructor(
    readonly ledger: MonthLedger,
    readonly prometheus: Prometheus,
  ) {}

  static async start(
    ledger: MonthLedger,
    nodes: MonthNodes,
    applications: readonly Application[],
    pool: pg.Pool,
  ): Promise<Monitoring> {
    const prometheus = await Prometheus.start({
      directory: nodes.cluster.directory,
      targets: nodes.cluster.adminAddresses,
      rules: readFileSync('cluster-configs/monitoring/alerts.yaml', 'utf8'),
      tls: nodes.certificatesOf('metrics'),
      every: '5s',
    })
    await eventually(
      'Prometheus sees all nodes',
      60_000,
      async () => (await prometheus.seen()) === 3 || undefined,
    )
    const monitoring = new Monitoring(ledger, prometheus)
    ledger.alerts = []
    monitoring.#repeat(ALERTS_EVERY_MS, () => monitoring.#noteAlerts())
    const ages = new NameAges()
    monitoring.#repeat(SIZES_EVERY_MS, async () =>
      monitoring.#note(await sampleSizes(nodes, applications, pool, ages)),
    )
    return monitoring
  }

  fires(alert: string): boolean {
    return this.#firing.includes(alert)
  }

  async stop(): Promise<void> {
    this.#over.abort()
    await Promise.all(this.#loops)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
    await this.prometheus[Symbol.asyncDispose]()
  }

  #repeat(everyMs: number, step: () => Promise<void>): void {
    const { signal } = this.#over
    const loop = async () => {
      while (await sleep(everyMs, true, { signal }).catch(() => false)) await step()
    }
    this.#loops.push(loop())
  }

  async #noteAlerts(): Promise<void> {
    const firing = (await this.prometheus.alerts()).filter(({ state }) => state === 'firing')
    this.#firing = firing.map(({ labels }) => labels.alertname)
    for (const { labels, activeAt } of firing) {
      const alert = { name: labels.alertname, fromMs: Date.parse(activeAt), toMs: Date.now() }
      const known = this.ledger.alerts!.find(
        ({ name, fromMs }) => name === alert.name && fromMs === alert.fromMs,
      )
      if (known === undefined) this.ledger.alerts!.push(alert)
      else Object.assign(known, alert)
    }
  }

  #note(sizes: Record<string, number>): void {
    for (const [name, size] of Object.entries(sizes)) {
      this.ledger.sizes[name] ??= []
      this.ledger.sizes[name][this.#samples] = size
    }
    this.#samples++
  }
}

/** Returns the errors and the expired sessions that the nodes have logged since `fromMs`. */
export function troublesInLogs({ cluster }: MonthNodes, fromMs: number): MonthLedger['troubles'] {
  const lines = cluster.nodes
    .flatMap((node) =>
      (node.output().match(/^\{.*/gm) ?? []).map((line) => ({ ...JSON.parse(line), id: node.id })),
    )
    .map((line) => ({ ...line, atMs: Date.parse(line.time) }))
    .filter(({ atMs }) => atMs >= fromMs)
    .sort((a, b) => a.atMs - b.atMs)
  const errors = lines.filter(({ level }) => ['error', 'fatal'].includes(level))
  // A node that catches up logs earlier expiries again.
  const expiries = lines
    .filter(({ msg }) => /a session expired/.test(msg))
    .filter((line, k, all) => all.findIndex(({ session }) => session === line.session) === k)
  return [...errors, ...expiries].map(({ atMs, id, msg }) => ({
    fromMs: atMs,
    toMs: atMs,
    what: `node ${id} logged "${msg}"`,
  }))
}
