import type { Command } from 'commander'
import { addressesOf, connectOption, type HolderFlags, noteOption, tokenOption } from '../options.js'
import { validName } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper request-release orders/42 --note "deploying in five minutes, anna"

The holders are notified, and decide whether to release the lock. For a command
that runs under "lockkeeper lock", the request is printed to stderr.

${exitCodesOfConnecting({ 0: 'the holders were notified', 75: 'nobody holds the lock' })}`

export function addRequestRelease(program: Command): void {
  program
    .command('request-release')
    .summary('ask the holders of a lock to release it')
    .description('Asks the holders of a lock to release it.')
    .argument('<name>', 'name of the lock', validName)
    .addOption(tokenOption())
    .addOption(noteOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { token = 0, note = '' }: HolderFlags, self: Command) => {
      await using interventions = new Interventions(addressesOf(self))
      const { count } = await interventions.perform('requestRelease', { name, token, note })
      printEscaped(`Asked ${formatCount(count, 'holder')} to release "${name}".`)
    })
}
