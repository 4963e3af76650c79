import { type Command, Option } from 'commander'
import { untilAborted } from '../../platform/pause.js'
import type { LocalCluster } from '../local-cluster/local-cluster.js'
import { duration, wholeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'
import { conclusionOf, saleText } from '../printing/sale.js'
import { onEndSignal } from '../process/signals.js'
import type { SaleOptions } from '../sale/sale.js'
import { SALE_LIMITS } from '../sale/sale-limits.js'

const HOME = '\u001b[H\u001b[J'

const HELP = `
Examples:
  lockkeeper sale
  lockkeeper sale --page                     watch it in a browser
  lockkeeper sale --pauses 5 --ttl 500ms

Everything is real and on this machine: three nodes, the servers, and the stock.
Nothing is left at the end.

${exitCodes({ 0: 'the sales are over, or interrupted' })}`

interface SaleFlags extends Omit<SaleOptions, 'ttlMs'> {
  readonly ttl: number
  readonly page?: boolean
}

export function addSale(program: Command): void {
  const count = (
    flag: 'buyers' | 'stock' | 'servers' | 'pauses' | 'crashes',
    title: string,
    usual: number,
  ) => {
    const { min, max } = SALE_LIMITS[flag]
    return new Option(`--${flag} <number>`, title).argParser(wholeNumber(min, max)).default(usual)
  }
  const { min, max } = SALE_LIMITS.ttlMs
  program
    .command('sale')
    .summary('watch a flash sale with and without locks')
    .description(
      'Sells the same items three times: without a lock, with a lock, and with a lock whose fencing tokens are checked.',
    )
    .addOption(count('stock', 'items for sale', 100))
    .addOption(count('buyers', 'buyers who want one', 300))
    .addOption(count('servers', 'processes that sell', 4))
    .addOption(count('pauses', 'servers that freeze in a purchase', 2))
    .addOption(count('crashes', 'servers that crash in a purchase', 1))
    .addOption(
      new Option('--ttl <duration>', 'after which a frozen server loses its locks')
        .argParser(duration(min, max))
        .default(1_000, '1s'),
    )
    .option('--page', 'start and watch sales in a browser, until interrupted')
    .addHelpText('after', HELP)
    .action(async ({ ttl: ttlMs, page = false, ...flags }: SaleFlags) => {
      const { LocalCluster } = await import('../local-cluster/local-cluster.js')
      const end = new AbortController()
      const stopListening = onEndSignal(() => end.abort())
      try {
        await using cluster = await LocalCluster.start({ logLevel: 'error' })
        await (page ? showPage : showSales)(cluster, { ...flags, ttlMs }, end.signal)
      } finally {
        stopListening()
      }
    })
}

async function showSales(cluster: LocalCluster, options: SaleOptions, signal: AbortSignal): Promise<void> {
  const { holdSales } = await import('../sale/sales.js')
  const { isTTY } = process.stdout
  const reports = await holdSales(cluster, options, signal, (current) => {
    if (isTTY) process.stdout.write(`${HOME}${saleText(options, current)}\n`)
  })
  if (!isTTY) print(saleText(options, reports))
  if (!signal.aborted) print(`\n${reports.map(conclusionOf).join('\n')}`)
}

async function showPage(cluster: LocalCluster, options: SaleOptions, signal: AbortSignal): Promise<void> {
  const { SalePage } = await import('../sale/sale-page.js')
  await using page = new SalePage(cluster, options)
  print(`Open ${await page.open()} in a browser. Ctrl-C ends it.`)
  await untilAborted(signal)
}
