/** Runs the command line with the arguments of this process, and exits. */
import { SupervisorProcess } from './jobs/wrapper/supervisor-process.js'
import { commandName } from './start/command-name.js'

const args = process.argv.slice(2)
const name = commandName(args)
if (name === 'lock' || name === 'once') {
  // Start the supervisor while the command's code loads, to save time. With `--on-lost`, the supervisor needs
  // other arguments and starts later.
  const supervisor = args.some((word) => word.startsWith('--on-lost'))
    ? undefined
    : new SupervisorProcess(false)
  // `lock` and `once` have their own bundles, because scripts start them for every job: see `imports` in
  // package.json.
  const { start } = await (name === 'lock' ? import('#lock') : import('#once'))
  await start(supervisor)
} else await import('#any-command')
