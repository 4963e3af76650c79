import type { Command } from 'commander'
import type { SupervisorProcess } from '../jobs/wrapper/supervisor-process.js'
import { withEarlySupervisor } from '../jobs/wrapper/supervisors.js'
import { programWith } from '../root-command.js'
import { runAndExit } from './run-and-exit.js'

/** Returns the function that runs this command with the arguments of this process, and exits. */
export function jobCommand(
  add: (program: Command) => void,
): (supervisor?: SupervisorProcess) => Promise<void> {
  return (supervisor) =>
    runAndExit((args) =>
      withEarlySupervisor(supervisor, () => programWith(add, args).parseAsync(args, { from: 'user' })),
    )
}
