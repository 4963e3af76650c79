import type { Command } from 'commander'
import { runAndRelease } from '../jobs/wrapper/held-command.js'
import { addJobOptions, addressesOf, connectOption, type HoldFlags } from '../options.js'
import { validData, validName } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { stayInGroup } from '../sessions/membership.js'
import { withSession } from '../sessions/session.js'

const HELP = `
Examples:
  lockkeeper group join workers --data "$(hostname)" -- ./work
  lockkeeper group join workers

If the membership is lost, as in an outage, the command goes on, and this joins
again as the last in the order. The environment of the command is the same as
with "lockkeeper lock". LOCKKEEPER_TOKEN is that of the first membership.

${exitCodesOfRunning({ 74: undefined })}`

interface JoinFlags extends HoldFlags {
  readonly data?: string
}

export function addGroupJoin(parent: Command): void {
  const join = parent
    .command('join')
    .summary('join while a command runs')
    .description(
      'Joins a group, runs a command, and leaves when the command exits. Without a command, it stays a member until it is interrupted. It joins again after each loss.',
    )
    .usage('[options] <name> [-- <command...>]')
    .argument('<name>', 'name of the group', validName)
    .argument('[command...]', 'command to run, with its arguments')
    .option('--data <text>', 'what others see of this member', validData)
  addJobOptions(join)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, command: string[], options: JoinFlags, self: Command) => {
      const { data = '', label = command[0] ?? '' } = options
      const request = { ...options, addresses: addressesOf(self), command, target: `"${name}"` }
      process.exitCode = await withSession(request, async (session) => {
        const membership = await stayInGroup(session, name, data, label)
        if (command.length === 0) {
          const ahead = await session.keeper.group(name).ahead(membership)
          session.signals.interrupted.throwIfAborted()
          const members = formatCount(ahead.length, 'member')
          printEscaped(`joined "${name}" with token ${membership.token}, behind ${members}`)
        }
        return await runAndRelease(membership, request, session)
      })
    })
}
