/** Runs the command line with the arguments of this process, and exits. */
import { SupervisorProcess } from './jobs/wrapper/supervisor-process.js'
import { commandName } from './start/command-name.js'

const args = process.argv.slice(2)
const name = commandName(args)
if (name === 'lock' || name === 'once') {
  // The supervisor starts while the command is loaded. One that runs hooks is started differently.
  const supervisor = args.some((word) => word.startsWith('--on-lost'))
    ? undefined
    : new SupervisorProcess(false)
  // Scripts start these two for every job, so each has a bundle of its own: see `imports` in package.json.
  const { start } = await (name === 'lock' ? import('#lock') : import('#once'))
  await start(supervisor)
} else await import('#any-command')
