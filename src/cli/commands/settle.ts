import { type Command, InvalidArgumentError, Option } from 'commander'
import { MARKERS, RESULT_BYTES_MAX } from '../../client/primitives/once/stored-result.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { validLabel, validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { KeySettlement } from '../settlement.js'

/** The rest of an intervention's note is for the verdict. */
const NOTE_BYTES_MAX = 200

const HELP = `
Examples:
  lockkeeper settle charge/17 --not-done --note "no such charge, anna"
  lockkeeper settle charge/17 --done --result '{"receipt":"r-17"}'

First make sure that the caller that ran the work has stopped, and ask the
provider whether the work took effect. --done cannot be undone. This needs the
permissions "read", "acquire" and "force" for the names that begin with the key.
The audit log and "lockkeeper show" have the verdict and the note.

${exitCodesOfConnecting({
  0: 'settled',
  73: 'the outcome is not unknown, or a limit is reached',
  75: 'the key is held or suspended',
})}`

interface SettleFlags {
  readonly done?: boolean
  readonly notDone?: boolean
  readonly result?: string
  readonly note?: string
}

export function addSettle(program: Command): void {
  program
    .command('settle')
    .summary('say whether work with an unknown outcome was done')
    .description('Records whether the work for a key of "once" with an unknown outcome was done.')
    .argument('<key>', 'identifies the work', validName)
    .option('--done', 'it took effect, and must not run again')
    .option('--result <json>', 'with --done: what later callers get', validResult)
    .addOption(
      new Option('--not-done', 'it had no effect, so the next caller runs it').conflicts(['done', 'result']),
    )
    .option('--note <text>', 'your evidence and name', validNote)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(
      async (key: string, { done, notDone, result = MARKERS.done, note }: SettleFlags, self: Command) => {
        if (!done && !notDone)
          throw new CliError(EXIT.usage, 'the outcome is missing; give --done or --not-done')
        await using settlement = new KeySettlement(addressesOf(self), key)
        await settlement.settle(done ? result : undefined, note || 'no note')
        printEscaped(`Settled "${key}" as ${done ? 'done' : 'not done. The next caller runs the work'}.`)
      },
    )
}

/** Keeps the text, because parsing would round large integers. */
function validResult(text: string): string {
  try {
    JSON.parse(text)
  } catch {
    throw new InvalidArgumentError(`It must be JSON, such as '{"receipt":"r-17"}' or '"r-17"'.`)
  }
  return atMost(RESULT_BYTES_MAX, text.trim().replaceAll('\ufffd', '\\ufffd'))
}

function validNote(text: string): string {
  return validLabel(atMost(NOTE_BYTES_MAX, text))
}

function atMost(bytes: number, text: string): string {
  if (Buffer.byteLength(text) > bytes) throw new InvalidArgumentError(`It must have at most ${bytes} bytes.`)
  return text
}
