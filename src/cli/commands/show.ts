import type { Command } from 'commander'
import type { ClaimInfo, NameInfo } from '../../client/index.js'
import type { Reader } from '../../client/reading/reads.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { nameText } from '../printing/name.js'
import { print, printJson } from '../printing/print.js'
import { scheduleForJson, scheduleText } from '../printing/schedules.js'
import { collect, withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper show orders/42
  lockkeeper show orders/42 --json | jq '.waiters[].elapsedMs'

${exitCodesOfConnecting({ 0: 'shown, even if the lock is not in use' })}`

export function addShow(program: Command): void {
  program
    .command('show')
    .summary('show one lock in detail')
    .description(
      'Shows the holders and the whole queue of a lock, how it has been used, and interventions by operators.',
    )
    .argument('<name>', 'name of the lock', validName)
    .addOption(jsonOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { json = false }: JsonFlag, self: Command) => {
      await withReaders(addressesOf(self), async ({ reader }) => {
        const state = await withAllClaims(reader, await reader.get(name))
        const schedule = await reader.schedule(name)
        if (json) printJson({ ...state, schedule: schedule && scheduleForJson(schedule) })
        else print(nameText(state) + (schedule ? `\n\n${scheduleText(schedule)}` : ''))
      })
    })
}

/**
 * Completes `state`, which lists only the first claims of each kind. The additional reads may be slightly
 * newer.
 */
export async function withAllClaims(reader: Reader, state: NameInfo): Promise<NameInfo> {
  const all = async (line: 'holders' | 'waiters' | 'members', first: readonly ClaimInfo[], count: number) =>
    first.length === count ? first : await collect(reader.claims(state.name, line))
  const holders = await all('holders', state.holders, state.holderCount)
  const waiters = await all('waiters', state.waiters, state.waiterCount)
  const members = await all('members', state.members, state.memberCount)
  return { ...state, holders, waiters, members }
}
