import { addOnce } from '../commands/once.js'
import { jobCommand } from './job-command.js'

export const start = jobCommand(addOnce)
