import { addOnce } from '../commands/once.js'
import { programWith } from '../root-command.js'
import { runAndExit } from './run-and-exit.js'

await runAndExit((args) => programWith(addOnce, args).parseAsync(args, { from: 'user' }))
