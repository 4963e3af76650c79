import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../local-cluster/local-cluster.js'
import { countersIn, figuresBetween } from '../printing/lock-figures.js'
import type { SaleReport } from '../printing/sale.js'
import { type Protection, Sale, type SaleOptions } from './sale.js'

const PROTECTIONS: readonly Protection[] = ['none', 'lock', 'fencing']
const EVERY_MS = 500

/**
 * Runs the sale with each protection in turn, and calls `onProgress` twice a second. Resolves with the
 * reports of all sales that began before `signal` was aborted.
 */
export async function holdSales(
  cluster: LocalCluster,
  options: SaleOptions,
  signal: AbortSignal,
  onProgress: (reports: readonly SaleReport[]) => void,
): Promise<readonly SaleReport[]> {
  const reports: SaleReport[] = []
  for (const protection of PROTECTIONS) {
    if (signal.aborted) break
    const sale = new Sale(options, protection, cluster.addresses)
    const reportOf = await reporter(cluster, sale)
    const running = sale.run(signal).then(() => 'over' as const)
    while ((await Promise.race([running, sleep(EVERY_MS)])) !== 'over')
      onProgress([...reports, await reportOf()])
    reports.push(await reportOf())
    onProgress(reports)
  }
  return reports
}

/** Resolves with a function that reports the sale's state, and the lock statistics since this call. */
async function reporter(cluster: LocalCluster, sale: Sale): Promise<() => Promise<SaleReport>> {
  const read = async () => countersIn(await metricsOf(cluster), Date.now() / 1_000)
  const before = await read()
  return async () => {
    const { state } = sale
    return {
      ...state,
      locks: state.protection === 'none' ? undefined : figuresBetween(before, await read()),
    }
  }
}

/** Reads the first node's metrics, which cover the locks of the whole cluster. */
export async function metricsOf(cluster: LocalCluster): Promise<string> {
  return await (await fetch(`http://${cluster.adminAddresses[0]}/metrics`)).text()
}
