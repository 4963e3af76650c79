/** Runs the command line with the arguments of this process, and exits. */
import { commandName } from './start/command-name.js'

// Scripts start `lock` and `once` for every job, so each has a bundle of its own: see `imports` in package.json.
const name = commandName(process.argv.slice(2))
if (name === 'lock') await import('#lock')
else if (name === 'once') await import('#once')
else await import('#any-command')
