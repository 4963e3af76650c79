import { spawnSync } from 'node:child_process'
import { InvalidArgumentError, Option } from 'commander'
import { LIMITS } from '../machine/commands/limits.js'
import { SHELL } from './jobs/hooks.js'
import { duration } from './parsers.js'

/** Matches the program at the start of a line, if the shell would not expand its name. */
const PROGRAM = /^\s*(?:'([^']+)'|"([^"$`\\]+)"|([\w./+-]+))(?=$|[;|&]|\s(?!\s*\())/
const IS_RUNNABLE = 'case $0 in */*) [ -f "$0" ] && [ -x "$0" ] ;; *) command -v -- "$0" ;; esac'

/**
 * Validates the shell line of an option at startup, because a hook may not run until a failure months later.
 */
export function shellLine(line: string): string {
  if (line.trim() === '') throw new InvalidArgumentError('It is empty.')
  const { status, stderr } = spawnSync(SHELL, ['-n', '-c', '--', line], { encoding: 'utf8' })
  if (status !== 0) throw new InvalidArgumentError(`${SHELL} does not accept it: ${stderr?.trim()}`)
  const program = PROGRAM.exec(line)?.slice(1).join('')
  if (program !== undefined && spawnSync(SHELL, ['-c', IS_RUNNABLE, program]).status !== 0)
    throw new InvalidArgumentError(`"${program}" was not found, or is not executable.`)
  return line
}

export function hookTimeoutOption(): Option {
  return new Option('--hook-timeout <duration>', 'kill a hook that runs for longer, and count it as failed')
    .argParser(duration(1, LIMITS.waitMsMax))
    .default(30_000, '30s')
}
