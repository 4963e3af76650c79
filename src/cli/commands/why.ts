import type { Command } from 'commander'
import type { NameInfo } from '../../client/index.js'
import { isPartlyHidden } from '../hidden-names.js'
import { addressesOf, connectOption } from '../options.js'
import { validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError } from '../printing/print.js'
import { scheduleLines } from '../printing/schedules.js'
import { whyText } from '../printing/why.js'
import { withReaders } from '../reader.js'
import { withAllClaims } from './show.js'

const HELP = `
Examples:
  lockkeeper why orders/42

What a client waits for may have nothing to do with the lock that it holds. Each
"lockkeeper lock" is a client of its own, also inside of another one.

${exitCodesOfConnecting({ 0: 'shown, even if nobody waits' })}`

export function addWhy(program: Command): void {
  program
    .command('why')
    .summary('show why a lock is not free')
    .description('Shows who holds a lock, what its holders wait for themselves, and who holds that.')
    .argument('<name>', 'name of the lock', validName)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, _: unknown, self: Command) => {
      await withReaders(addressesOf(self), async ({ reader }) => {
        // Read the name directly first: unlike a listing, this fails if the client may not read it.
        const own = await reader.get(name)
        const names: NameInfo[] = []
        for await (const state of reader.list('', 0))
          if (state.name === name || state.waiterCount > 0) names.push(await withAllClaims(reader, state))
        // Include a name that is not in use if it still has interventions or an unknown outcome.
        const isTelling = own.interventions.length > 0 || own.unknownKey !== undefined
        if (isTelling && !names.some((state) => state.name === name)) names.push(own)
        const schedule = await reader.schedule(name)
        if (schedule !== undefined) print(scheduleLines(schedule).join('\n'))
        if (schedule === undefined || names.some((state) => state.name === name)) print(whyText(name, names))
        if (await isPartlyHidden(reader, ''))
          printError('waits for names that this client may not read are left out')
      })
    })
}
