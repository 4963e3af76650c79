import { addLock } from '../commands/lock.js'
import { jobCommand } from './job-command.js'

export const start = jobCommand(addLock)
