import type { Command } from 'commander'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { wholeNumber } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print } from '../printing/print.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper end-session 17

The session expires at once: its client loses all locks and all places in
queues, and is notified. Lock delays apply. A client that does not react may
continue to work: only a resource that checks fencing tokens refuses its writes.
It needs the permission "admin".

${exitCodesOfConnecting({ 0: 'ended', 75: 'the session is not open' })}`

export function addEndSession(program: Command): void {
  program
    .command('end-session')
    .summary('take all locks from one client')
    .description('Ends the session of a client, with everything that it holds and waits for.')
    .argument('<session>', 'its number in "lockkeeper sessions"', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (id: number, _: unknown, self: Command) => {
      const wasOpen = await withReaders(addressesOf(self), ({ reader }) => reader.endSession(id))
      if (!wasOpen) throw new CliError(EXIT.tempFail, `session ${id} is not open; see "lockkeeper sessions"`)
      print(`Ended session ${id}.`)
    })
}
