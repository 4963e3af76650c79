import type { Command } from 'commander'
import type { ChangeEvent, WatchEvent } from '../../client/index.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { validName } from '../parsers.js'
import { modeText, ownerText } from '../printing/claims.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { nameText } from '../printing/name.js'
import { print, printError, printJson } from '../printing/print.js'
import { printable } from '../printing/table.js'
import { onEndSignal } from '../process/signals.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper watch orders/42
  lockkeeper watch orders/42 --json | jq -c '[.kind, .claim.token]'

Each change is a line: revision, what happened, and to which client. If its node
fails, the watch continues on another node. If changes may have been missed, it
says so and shows the whole state again. Interventions, such as "lockkeeper
suspend", are not changes of this kind: see "lockkeeper show".

${exitCodesOfConnecting({ 0: 'interrupted' })}`

export function addWatch(program: Command): void {
  program
    .command('watch')
    .summary('show a lock, then each change of it')
    .description('Shows a lock, then each change of it, until it is interrupted.')
    .argument('<name>', 'name of the lock', validName)
    .addOption(jsonOption('one event per line'))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { json = false }: JsonFlag, self: Command) => {
      await watchName(addressesOf(self), name, json)
    })
}

/**
 * Prints the state of a name and then each `wanted` change, until interrupted. Rejects with the client
 * library's errors.
 */
export async function watchName(
  addresses: readonly string[],
  name: string,
  json: boolean,
  wanted: (change: ChangeEvent) => boolean = () => true,
): Promise<void> {
  const interrupted = new AbortController()
  const stopListening = onEndSignal(() => interrupted.abort())
  try {
    await withReaders(addresses, async ({ watcher }) => {
      for await (const event of watcher.watch(name, { signal: interrupted.signal, onOutage })) {
        if (event.kind !== 'state' && !wanted(event)) continue
        if (json) printJson(event)
        else print(eventText(event))
      }
    })
  } catch (error) {
    if (!interrupted.signal.aborted) throw error
  } finally {
    stopListening()
  }
}

function onOutage({ message }: Error): void {
  printError(`the watch keeps trying: ${message}`)
}

function eventText(event: WatchEvent): string {
  if (event.kind !== 'state') return changeText(event)
  const warning = event.gap ? 'Some changes may have been missed. The state is now:\n' : ''
  return `${warning}${nameText(event.state)}\n`
}

function changeText({ kind, claim, reason, revision }: ChangeEvent): string {
  const details = [modeText(claim)]
  if (claim.token !== 0) details.push(`token ${claim.token}`)
  if (claim.data !== '') details.push(`data ${JSON.stringify(claim.data)}`)
  const why = reason === '' ? '' : ` (${reason})`
  return printable(`${revision}  ${kind}${why}: ${ownerText(claim)}, ${details.join(', ')}`)
}
