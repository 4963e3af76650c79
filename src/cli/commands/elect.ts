import type { Command } from 'commander'
import { runAndRelease } from '../jobs/wrapper/held-command.js'
import {
  addJobOptions,
  addressesOf,
  connectOption,
  lockDelayOption,
  maxHoldOption,
  priorityOption,
  quietOption,
  waitOption,
} from '../options.js'
import { validData, validName } from '../parsers.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'
import { acquire } from '../sessions/acquire.js'
import { withSession } from '../sessions/session.js'
import {
  addSidecarOptions,
  assertEffective,
  type ElectFlags,
  isSidecar,
  withDefaultsForHooks,
} from '../sidecar/options.js'

const HELP = `
Examples:
  lockkeeper elect shard-7 10.0.0.4:8080 -- ./serve-shard
  lockkeeper elect scheduler "$(hostname)" --wait 30s -- ./schedule
  lockkeeper elect web host-a --forever --http 10.0.0.4:8008
  lockkeeper elect db host-a --forever --on-elected ./up --on-lost ./down
  lockkeeper watch shard-7                see the leader, and each change

When the command exits, the candidate that has waited longest becomes leader. If
leadership is lost, the command is stopped. Its environment, and how signals are
forwarded: see "lockkeeper help lock".

As a sidecar, it elects a leader for a program that knows nothing of it. /leader
answers 200 only while this candidate leads, and otherwise 503. Hooks run one at
a time, with LOCKKEEPER_NAME, LOCKKEEPER_VALUE and LOCKKEEPER_TOKEN. --on-lost
also gets LOCKKEEPER_REASON. With both hooks, it also runs at the start. See
docs/use/sidecar.md.

${exitCodesOfRunning({
  74: 'leadership was lost, or ended by a failed check or --on-elected',
  75: 'not elected in time; nothing was started',
})}`

export function addElect(program: Command): void {
  const elect = program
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
    .addOption(quietOption())
    .addOption(priorityOption())
    .addOption(lockDelayOption().default(0, '0s, or --hook-timeout with both hooks'))
    .addOption(maxHoldOption())
  addJobOptions(elect)
  addSidecarOptions(elect)
  elect.addOption(connectOption()).addHelpText('after', HELP).action(electAndRun)
}

async function electAndRun(
  name: string,
  value: string,
  command: string[],
  flags: ElectFlags,
  self: Command,
): Promise<void> {
  assertEffective(self)
  const options = withDefaultsForHooks(flags, self)
  const {
    wait: waitMs,
    priority,
    lockDelay: lockDelayMs,
    maxHold: maxHoldMs,
    label = command[0] ?? '',
  } = options
  const request = {
    ...options,
    addresses: addressesOf(self),
    command,
    waitMs,
    target: `the election "${name}"`,
  }
  if (isSidecar(options)) {
    const { runSidecar } = await import('../sidecar/sidecar.js')
    process.exitCode = await runSidecar({ ...request, name, value, label })
    return
  }
  process.exitCode = await withSession(request, async (session) => {
    const election = session.keeper.election(name)
    const leadership = await acquire(session, [name], (waiting) =>
      election.campaign(value, { ...waiting, label, priority, lockDelayMs, ifAvailable: false }),
    )
    if (command.length === 0) printEscaped(`elected leader of "${name}" with token ${leadership.token}`)
    return await runAndRelease(leadership, request, session, { maxHoldMs, lockDelayMs })
  })
}
