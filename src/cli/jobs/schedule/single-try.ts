import { quote } from '../../../client/errors.js'
import { LockTimeoutError } from '../../../client/index.js'
import { offerRun } from '../../../client/primitives/schedules/offered-run.js'
import { printInBackground } from '../../printing/background.js'
import { printError } from '../../printing/print.js'
import { acquire } from '../../sessions/acquire.js'
import type { CliSession } from '../../sessions/session.js'
import { HostShutdown } from './host-shutdown.js'
import { runScheduled, type ScheduledCommand } from './scheduled-command.js'

/**
 * Runs the command if it is this host's turn. Resolves with its exit code, or rejects as `lock --wait 0`
 * does.
 */
export async function tryOnce(
  session: CliSession,
  command: ScheduledCommand,
  finishMs: number,
): Promise<number> {
  const { keeper, supervisors, signals } = session
  const names = [command.offer.name]
  const run = offerRun(keeper, command.offer)
  const held = await acquire(session, names, async ({ signal }) => {
    const held = await run.begin(signal)
    if (held === null) throw new LockTimeoutError(names, 0)
    return held
  })
  using shutdown = new HostShutdown(signals, finishMs, printInBackground)
  const { end, exitCode, error } = await runScheduled(command, held, { supervisors, shutdown })
  // Close the keeper concurrently, so that an outage can't delay `finish` for long.
  const [outcome] = await Promise.all([run.finish(held, end), keeper.close()])
  if (exitCode === undefined) throw error
  if (outcome !== 'released' && end !== 'interrupted')
    printError(`no node confirmed the end of the run of ${quote(names)}: it may be shown as interrupted`)
  return exitCode
}
