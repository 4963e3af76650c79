import type { Command } from 'commander'
import { addressesOf, connectOption, type NoteFlag, noteOption } from '../options.js'
import { validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper resume nightly

${exitCodesOfConnecting({ 0: 'resumed', 75: 'the lock is not suspended' })}`

export function addResume(program: Command): void {
  program
    .command('resume')
    .summary('grant a suspended lock again')
    .description('Ends the suspension of a lock.')
    .argument('<name>', 'name of the lock', validName)
    .addOption(noteOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { note = '' }: NoteFlag, self: Command) => {
      await using interventions = new Interventions(addressesOf(self))
      await interventions.perform('resume', { name, note })
      printEscaped(`Resumed "${name}".`)
    })
}
