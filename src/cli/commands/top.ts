import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import { createConnector } from '../../client/connection/connector.js'
import { LockkeeperError, type NameInfo } from '../../client/index.js'
import type { Reader } from '../../client/reading/reads.js'
import { addressesOf, connectOption } from '../options.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print } from '../printing/print.js'
import { type TopScreen, topText } from '../printing/top.js'
import { onEndSignal } from '../process/signals.js'
import { withReaders } from '../reader.js'
import { askAll } from './status.js'

const EVERY_MS = 1_000
/** At most this share of the time is spent reading names, because there may be hundreds of thousands. */
const READING_SHARE = 1 / 10
const CLEAR = '\u001b[2J\u001b[H'
const ROWS = 40

const HELP = `
Examples:
  lockkeeper top
  lockkeeper top | head -20      prints it once

${exitCodesOfConnecting({ 0: 'interrupted, or printed once' })}`

export function addTop(program: Command): void {
  program
    .command('top')
    .summary('show the nodes and the busiest locks, live')
    .description(
      'Shows the nodes, and the locks with the longest waits, every second until it is interrupted.',
    )
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (_: unknown, self: Command) => {
      const end = new AbortController()
      const stopListening = onEndSignal(() => end.abort())
      const connector = createConnector()
      try {
        await withReaders(addressesOf(self), async ({ reader, route }) => {
          while (!end.signal.aborted) {
            const beganMs = performance.now()
            const reports = await askAll(connector, route.addresses)
            const { names, isPartial } = await namesIn(reader)
            const text = topText(reports, names, screenOf(process.stdout), isPartial)
            if (!process.stdout.isTTY) return print(text)
            print(CLEAR + text)
            const tookMs = performance.now() - beganMs
            await sleep(Math.max(EVERY_MS, tookMs / READING_SHARE), undefined, end).catch(() => undefined)
          }
        })
      } finally {
        stopListening()
        connector.close()
      }
    })
}

function screenOf(output: NodeJS.WriteStream): TopScreen {
  const hasColors = output.isTTY === true && output.hasColors()
  return { rows: output.rows || ROWS, columns: output.columns || Number.POSITIVE_INFINITY, hasColors }
}

/** Resolves without `names` if no node can list them. */
async function namesIn(reader: Reader): Promise<{ names?: NameInfo[]; isPartial?: boolean }> {
  const names: NameInfo[] = []
  try {
    for await (const state of reader.list('', 0)) names.push(state)
    return { names, isPartial: names.length === 0 && (await reader.hiddenNames('')) !== 'none' }
  } catch (error) {
    if (error instanceof LockkeeperError) return {}
    throw error
  }
}
