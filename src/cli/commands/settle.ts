import { type Command, InvalidArgumentError, Option } from 'commander'
import { RefusedError } from '../../client/errors.js'
import { MARKERS, RESULT_BYTES_MAX } from '../../client/primitives/once/stored-result.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { duration, validLabel, validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { Interventions } from '../sessions/interventions.js'

/** The limit of `--note`, which leaves room for the prefix "settled as …". */
const NOTE_BYTES_MAX = 200

const HELP = `
Examples:
  lockkeeper settle charge/17 --not-done --note "no such charge, anna"
  lockkeeper settle charge/17 --done --result '{"receipt":"r-17"}'
  lockkeeper settle charge/18 --done --ttl 7d   if a restore has lost its record

First make sure that the caller that ran the work has stopped, and ask the
provider whether the work took effect. --done cannot be undone. This needs the
permissions "acquire" and "force" for the key.
The audit log and "lockkeeper show" have the verdict and the note.

${exitCodesOfConnecting({
  0: 'settled',
  73: 'the outcome is not unknown, or a limit is reached',
  75: 'the key is held',
})}`

interface SettleFlags {
  readonly done?: boolean
  readonly notDone?: boolean
  readonly result?: string
  readonly ttl?: number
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
    .option(
      '--ttl <duration>',
      'with --done, for a key without a record: how long it counts as done',
      duration(1, LIMITS.nameAttributeMsMax),
    )
    .addOption(
      new Option('--not-done', 'it had no effect, so the next caller runs it').conflicts([
        'done',
        'result',
        'ttl',
      ]),
    )
    .option('--note <text>', 'your evidence and name', validNote)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (key: string, flags: SettleFlags, self: Command) => {
      const { done = false, notDone = false, result = MARKERS.done, ttl: ttlMs = 0 } = flags
      if (!done && !notDone)
        throw new CliError(EXIT.usage, 'the outcome is missing; give --done or --not-done')
      const note = `settled as ${done ? 'done' : 'not done'}: ${flags.note || 'no note'}`
      await using interventions = new Interventions(addressesOf(self))
      await interventions
        .perform('settle', { key, result: done ? result : undefined, notDone, note, token: 0, ttlMs })
        .catch((error: unknown) => Promise.reject(explained(error, key, done)))
      printEscaped(`Settled "${key}" as ${done ? 'done' : 'not done. The next caller runs the work'}.`)
    })
}

function explained(error: unknown, key: string, isDone: boolean): unknown {
  if (!(error instanceof RefusedError)) return error
  const unchanged = `"${key}" was not changed`
  if (error.code === 'TIMEOUT') return new CliError(EXIT.tempFail, `${unchanged}: ${error.message}`)
  if (error.code === 'CONFLICT') return new CliError(EXIT.conflict, `${unchanged}: ${error.message}`)
  if (error.code !== 'NOT_HELD') return error
  const remedy = isDone ? '. Check its spelling; if a restore has lost its record, give --ttl' : ''
  return new CliError(EXIT.conflict, `${unchanged}: it has no work with an unknown outcome${remedy}`)
}

/** Returns the JSON as text, because parsing would round large integers. */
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
