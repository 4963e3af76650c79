import { addLock } from '../commands/lock.js'
import { programWith } from '../root-command.js'
import { runAndExit } from './run-and-exit.js'

await runAndExit((args) => programWith(addLock, args).parseAsync(args, { from: 'user' }))
