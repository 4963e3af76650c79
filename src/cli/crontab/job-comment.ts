/** Parses the comment that names a job: `# lockkeeper: payout --max-hold 2h`. */
import { Command, CommanderError } from 'commander'
import { InputError } from '../../platform/input/input-error.js'
import {
  atLeastOption,
  killAfterOption,
  leaveRunningOption,
  maxHoldOption,
  signalAllOption,
} from '../options.js'
import { validName } from '../parsers.js'

const JOB_COMMENT = /^#\s*lockkeeper\s*:(.*)/is
const OPTIONS = [maxHoldOption, atLeastOption, killAfterOption, signalAllOption, leaveRunningOption]

export const COMMENT_FLAGS: readonly string[] = OPTIONS.map((option) => option().long!)
/** The property names under which commander stores `OPTIONS`. */
export const COMMENT_OPTIONS: readonly string[] = OPTIONS.map((option) => option().attributeName())

export interface JobComment {
  readonly name: string
  readonly flags: {
    readonly maxHold?: number
    readonly atLeast?: number
    readonly killAfter?: number
    readonly signalAll?: boolean
    readonly leaveRunning?: boolean
  }
}

export function isJobComment(line: string): boolean {
  return JOB_COMMENT.test(line)
}

/** Parses the comment's words as command-line arguments. @throws InputError */
export function readJobComment(line: string): JobComment {
  const words = JOB_COMMENT.exec(line)![1]!.match(/\S+/g) ?? []
  const parser = new Command().argument('<name>', '', validName).helpOption(false).exitOverride()
  parser.showSuggestionAfterError(false).configureOutput({ outputError: () => {} })
  for (const option of OPTIONS) parser.addOption(option())
  try {
    parser.parse(words, { from: 'user' })
  } catch (error) {
    throw error instanceof CommanderError ? new InputError(problemOf(error)) : error
  }
  return { name: parser.processedArgs[0], flags: parser.opts() }
}

function problemOf({ code, message }: CommanderError): string {
  const problem = message.replace(/^error: (command-)?/, '').replace(/\.$/, '')
  if (code === 'commander.invalidArgument') return problem
  return `${problem}; write "# lockkeeper: NAME", followed by any of ${COMMENT_FLAGS.join(', ')}`
}
