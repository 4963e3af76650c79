/**
 * Without `--`, a job's options look like ours, as `-h` does in `lockkeeper lock backup dump -h db1`. Such
 * command lines are refused.
 */
import type { Command } from 'commander'

const HELP_FLAGS = ['-h', '--help']
/** Matches an option. As in commander, a negative number is not one. */
const OPTION = /^-(?!(\d+|\d*\.\d+)(e[+-]?\d+)?$)./s

export const SHELL_HINT = "to run a command line, write -- sh -c 'COMMAND LINE'"
/** Hints for users who type the options of flock(1). */
const FLOCK_HINTS: readonly (readonly [flags: readonly string[], hint: string])[] = [
  [['-n', '--nb', '--nonblock', '--nonblocking'], 'to give up at once, write --wait 0'],
  [['-w', '--timeout'], 'to limit the wait, write --wait with a unit, as in --wait 30s'],
  [['-c', '--command'], SHELL_HINT],
  [['-x', '-e', '--exclusive'], 'a lock is exclusive by default'],
  [['-s'], 'for a shared lock, write --shared'],
]

interface TypedOption {
  readonly flag: string
  readonly isOurs: boolean
  /** The number of the job's words that precede this option. */
  readonly position: number
}

/**
 * Makes the commands that run a job refuse options that may be the job's own. Call this after adding all
 * commands.
 */
export function guardJobOptions(parent: Command): void {
  parent.hook('preSubcommand', (_, command) => {
    if (command.usage().includes('-- <command...>')) check(command, parent.args.slice(1))
  })
  for (const command of parent.commands) guardJobOptions(command)
}

function check(command: Command, words: readonly string[]): void {
  const { options, jobLength } = scan(command, words)
  for (const { flag, position } of options) {
    const hint = FLOCK_HINTS.find(([flags]) => flags.includes(flag))?.[1]
    if (hint !== undefined && position <= 0) command.error(`error: unknown option '${flag}'; ${hint}`)
  }
  if (jobLength <= 0) return
  const remedy = 'write the options of lockkeeper first, then "--", and then the command with its own options'
  // Leave a misspelt option for commander to report. The next word may be its value, so the job's start is
  // unknown.
  const isMisspelt = options.some(({ isOurs, position }) => !isOurs && position <= 0)
  const late = isMisspelt ? [] : options.filter(({ position }) => position > 0)
  const refused = late[0] ?? options.find(({ flag }) => HELP_FLAGS.includes(flag))
  if (refused !== undefined)
    command.error(
      `error: '${refused.flag}' may be an option of the command to run, so nothing was started; ${remedy}`,
    )
}

function scan(command: Command, words: readonly string[]): { options: TypedOption[]; jobLength: number } {
  const options: TypedOption[] = []
  let position = -command.registeredArguments.filter(({ variadic }) => !variadic).length
  for (let k = 0; k < words.length; k++) {
    const word = words[k]!
    if (word === '--') return { options, jobLength: Math.max(0, position) + words.length - k - 1 }
    if (!OPTION.test(word)) {
      position++
      continue
    }
    // Strip the value, which must not appear in messages: it may be a password, as in `-psecret`.
    const flag = word.startsWith('--') ? word.split('=', 1)[0]! : word.slice(0, 2)
    const option = command.options.find(({ long, short }) => flag === long || flag === short)
    options.push({ flag, isOurs: option !== undefined, position })
    if (option?.required && word === flag) k++
  }
  return { options, jobLength: position }
}
