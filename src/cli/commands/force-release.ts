import type { Command } from 'commander'
import { LockkeeperError, type NameInfo } from '../../client/index.js'
import { CliError, EXIT } from '../exit-codes.js'
import { isPartlyHidden } from '../hidden-names.js'
import { addressesOf, connectOption, type HolderFlags, noteOption, tokenOption } from '../options.js'
import { validName } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { cooldownRemedy, unavailability } from '../printing/name.js'
import { printError, printEscaped } from '../printing/print.js'
import { withReaders } from '../reader.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper force-release orders/42 --note "worker 7 hangs, anna"
  lockkeeper force-release orders/42 --token 4711    only this holder
  lockkeeper force-release orders/ --prefix          all that begin with orders/

The holders are notified at once, and the lock is granted to the next waiter. A
holder that does not react may continue to work: only a resource that checks
fencing tokens refuses its writes. "lockkeeper show" lists the intervention.

${exitCodesOfConnecting({ 0: 'released', 75: 'nobody holds the lock' })}`

interface ForceFlags extends HolderFlags {
  readonly prefix?: boolean
}

export function addForceRelease(program: Command): void {
  program
    .command('force-release')
    .summary('take a lock from its holders')
    .description('Takes a lock from its holders.')
    .argument('<name>', 'name of the lock', validName)
    .addOption(tokenOption().conflicts('prefix'))
    .option('--prefix', 'all locks whose names begin with <name>')
    .addOption(noteOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { prefix = false, token = 0, note = '' }: ForceFlags, self: Command) => {
      await using interventions = new Interventions(addressesOf(self))
      const release = async (each: string): Promise<void> => {
        const { count } = await interventions.perform('forceRelease', { name: each, token, note })
        printEscaped(`Took "${each}" from ${formatCount(count, 'holder')}.`)
      }
      if (!prefix) return await release(name).catch((error) => explainNotHeld(error, name, addressesOf(self)))
      await withReaders(addressesOf(self), async ({ reader }) => {
        const isPartial = await isPartlyHidden(reader, name)
        let found = false
        for await (const state of reader.list(name, 0)) {
          const { name: each, holderCount } = state
          if (holderCount === 0 && unavailability(state) !== undefined) printError(stillClosedText(state))
          if (holderCount === 0) continue
          found = true
          await release(each).catch(ignoreReleased)
        }
        const skipped = `locks that begin with "${name}" and that this client may not read were not released`
        if (isPartial && !found) throw new CliError(EXIT.noPermission, skipped)
        if (isPartial) printError(`warning: ${skipped}`)
        if (!found) throw new CliError(EXIT.tempFail, `nobody holds a lock whose name begins with "${name}"`)
      })
    })
}

/**
 * Always throws. If the lock is not held but is suspended or in cooldown, the error says so; otherwise it is
 * `error`.
 */
async function explainNotHeld(error: unknown, name: string, addresses: readonly string[]): Promise<never> {
  if (!(error instanceof LockkeeperError) || error.code !== 'NOT_HELD') throw error
  const state = await withReaders(addresses, ({ reader }) => reader.get(name)).catch(() => undefined)
  if (state === undefined || state.holderCount > 0 || unavailability(state) === undefined) throw error
  throw new CliError(EXIT.tempFail, stillClosedText(state))
}

function stillClosedText(state: NameInfo): string {
  const remedy =
    state.suspension === undefined ? cooldownRemedy(state) : 'Run "lockkeeper resume" to end that'
  return `nobody holds "${state.name}", so it was not changed; it is ${unavailability(state)}. ${remedy}`
}

/** Ignores `NOT_HELD`, because a lock may have been released since it was listed. */
function ignoreReleased(error: unknown): void {
  if (!(error instanceof LockkeeperError) || error.code !== 'NOT_HELD') throw error
}
