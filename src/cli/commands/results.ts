import { type Command, InvalidArgumentError } from 'commander'
import { LIMITS } from '../../machine/commands/limits.js'
import { parseSize } from '../../platform/input/sizes.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { formatBytes } from '../printing/bytes.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print } from '../printing/print.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper results
  lockkeeper results --set-quota 256MiB

Results are what "once" and the idempotency middleware store for each key.
Each counts as its size, and as ${LIMITS.resultBytesMin} bytes at least. When the quota is used up,
new work is refused before it starts. Lowering the quota deletes nothing. Every
node keeps all results in memory. Setting it needs the permission "admin".

${exitCodesOfConnecting({ 0: 'shown, or set' })}`

interface ResultsFlags extends JsonFlag {
  readonly setQuota?: number
}

export function addResults(program: Command): void {
  program
    .command('results')
    .summary('show or set the quota of stored results')
    .description('Shows how much of their quota the stored results use, or sets the quota.')
    .option('--set-quota <size>', `such as 256MiB; up to ${formatBytes(LIMITS.resultQuotaBytesMax)}`, size)
    .addOption(jsonOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async ({ setQuota, json = false }: ResultsFlags, self: Command) => {
      const usage = await withReaders(addressesOf(self), async ({ reader }) => {
        const results = (await reader.status(undefined)).results!
        if (setQuota === undefined) return results
        await reader.setResultQuota(setQuota)
        return { ...results, quotaBytes: setQuota }
      })
      const { count, usedBytes, quotaBytes } = usage
      const share = `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)} (${Math.floor((100 * usedBytes) / quotaBytes)}%)`
      print(json ? JSON.stringify(usage) : `Stored results: ${count}, using ${share}`)
    })
}

function size(text: string): number {
  const bytes = parseSize(text) ?? 0
  if (bytes >= 1 && bytes <= LIMITS.resultQuotaBytesMax) return bytes
  throw new InvalidArgumentError(
    `It must be a size with a unit, such as 256MiB, up to ${formatBytes(LIMITS.resultQuotaBytesMax)}.`,
  )
}
