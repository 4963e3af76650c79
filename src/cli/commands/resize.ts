import type { Command } from 'commander'
import { LIMITS } from '../../machine/commands/limits.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { validName, wholeNumber } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper resize licence 8
  lockkeeper resize licence --unset

Holders keep their permits, and nobody is admitted above the new capacity. It
replaces the capacity that programs give, so old and new ones can run together.
It stays until the next resize, even while the semaphore is not in use.

${exitCodesOfConnecting({ 0: 'resized', 73: 'the name is not a semaphore, or --unset finds it in use' })}`

export function addResize(program: Command): void {
  program
    .command('resize')
    .summary('change the capacity of a semaphore')
    .description('Changes the capacity of a semaphore, which may be in use.')
    .argument('<name>', 'name of the semaphore', validName)
    .argument('[capacity]', 'number of permits', wholeNumber(1, LIMITS.capacityMax))
    .option('--unset', 'let programs give the capacity again; the semaphore must be unused')
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(
      async (
        name: string,
        capacity: number | undefined,
        { unset = false }: { unset?: boolean },
        self: Command,
      ) => {
        if (unset !== (capacity === undefined))
          throw new CliError(EXIT.usage, 'give either a capacity or --unset')
        await using interventions = new Interventions(addressesOf(self))
        await interventions.perform('resize', { name, capacity: capacity ?? 0, unset })
        const size =
          capacity === undefined ? 'the capacity that programs give' : formatCount(capacity, 'permit')
        printEscaped(`"${name}" now has ${size}.`)
      },
    )
}
