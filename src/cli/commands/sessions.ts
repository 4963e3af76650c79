import type { Command } from 'commander'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printList } from '../printing/list.js'
import { sessionsText } from '../printing/sessions.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper sessions
  lockkeeper sessions --json | jq -r 'select(.heldCount > 100).label'

With the permission "admin", you also see the user of each session.

${exitCodesOfConnecting({ 0: 'listed, even if there are none' })}`

export function addSessions(program: Command): void {
  program
    .command('sessions')
    .summary('list the sessions of clients')
    .description('Lists the sessions of clients, oldest first, with the number of locks of each.')
    .addOption(jsonOption('one session per line'))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async ({ json = false }: JsonFlag, self: Command) => {
      await withReaders(addressesOf(self), ({ reader }) => printList(reader.sessions(), json, sessionsText))
    })
}
