import type { Command } from 'commander'
import { LIMITS } from '../../machine/commands/limits.js'
import { addressesOf, connectOption, type NoteFlag, noteOption } from '../options.js'
import { duration, validName } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper suspend nightly --for 2h --note "maintenance, anna"
  lockkeeper resume nightly

The present holders keep the lock, and are asked to release it, as with
"lockkeeper request-release". Clients that wait stay in the queue.

${exitCodesOfConnecting({ 0: 'suspended', 73: 'too many names are suspended' })}`

interface SuspendFlags extends NoteFlag {
  readonly for?: number
}

export function addSuspend(program: Command): void {
  program
    .command('suspend')
    .summary('stop granting a lock')
    .description('Grants a lock to nobody until it is resumed.')
    .argument('<name>', 'name of the lock', validName)
    .option(
      '--for <duration>',
      'resume by itself after this time (default: never)',
      duration(1, LIMITS.nameAttributeMsMax),
    )
    .addOption(noteOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { for: forMs = 0, note = '' }: SuspendFlags, self: Command) => {
      await using interventions = new Interventions(addressesOf(self))
      const { count } = await interventions.perform('suspend', { name, forMs, note })
      printEscaped(`Suspended "${name}", and asked ${formatCount(count, 'holder')} to release it.`)
    })
}
