import type { Command } from 'commander'
import { runAndRelease } from '../jobs/held-command.js'
import {
  addressesOf,
  connectOption,
  type HoldFlags,
  killAfterOption,
  labelOption,
  leaveRunningOption,
  signalAllOption,
  maxHoldOption,
  lockDelayOption,
  priorityOption,
  ttlOption,
  waitOption,
} from '../options.js'
import { validData, validName } from '../parsers.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { acquire } from '../running/acquire.js'
import { withSession } from '../running/session.js'

const HELP = `
Examples:
  lockkeeper elect shard-7 10.0.0.4:8080 -- ./serve-shard
  lockkeeper elect scheduler "$(hostname)" --wait 30s -- ./schedule
  lockkeeper watch shard-7                see the leader, and each change

When the command exits, the candidate that has waited longest becomes leader. If
leadership is lost, the command is stopped. Its environment, and how signals are
forwarded: see "lockkeeper help lock".

${exitCodesOfRunning({
  74: 'leadership was lost, and the command was stopped',
  75: 'not elected in time; nothing was started',
})}`

interface ElectFlags extends HoldFlags {
  readonly wait?: number
  readonly priority: number
  readonly lockDelay: number
}

export function addElect(program: Command): void {
  program
    .command('elect')
    .summary('run a command while elected as leader')
    .description(
      'Campaigns in an election, and runs a command while it is the leader. Without a command, it leads until it is interrupted.',
    )
    .usage('[options] <name> <value> [-- <command...>]')
    .argument('<name>', 'name of the election', validName)
    .argument('<value>', 'what others see of the leader, such as its address', validData)
    .argument('[command...]', 'command to run, with its arguments')
    .addOption(waitOption())
    .addOption(priorityOption())
    .addOption(lockDelayOption())
    .addOption(maxHoldOption())
    .addOption(ttlOption())
    .addOption(labelOption())
    .addOption(leaveRunningOption())
    .addOption(killAfterOption())
    .addOption(signalAllOption())
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, value: string, command: string[], options: ElectFlags, self: Command) => {
      const { wait: waitMs, priority, lockDelay: lockDelayMs, maxHold: maxHoldMs, label = command[0] ?? '' } = options
      const request = {
        ...options,
        addresses: addressesOf(self),
        command,
        waitMs,
        target: `the election "${name}"`,
      }
      process.exitCode = await withSession(request, async (session) => {
        const election = session.keeper.election(name)
        const leadership = await acquire(session, [name], (waiting) =>
          election.campaign(value, { ...waiting, label, priority, lockDelayMs, ifAvailable: false }),
        )
        if (command.length === 0) printEscaped(`elected leader of "${name}" with token ${leadership.token}`)
        return await runAndRelease(leadership, command, session, { maxHoldMs, lockDelayMs })
      })
    })
}
