/** Exit codes of the commands that connect to a cluster. */
const CONNECTING = {
  69: 'no node answered, there is no leader, or the cluster is overloaded',
  73: 'refused, such as when a limit is reached: see stderr',
  77: 'you have no permission, or your certificate or token is not accepted',
} as const

const RUNNING = {
  73: 'the name is in use in another way, or a limit is reached: see stderr',
  74: 'the lock was lost, and the command was stopped',
  126: 'the command cannot be executed',
  127: 'the command was not found',
  other: 'exit code of the command; 128 + n if signal n ended it',
} as const

/** A code whose meaning is undefined is left out. */
type ExitCodes = Readonly<Record<number, string | undefined>>

/** The section of a command's help on its exit codes. */
export function exitCodes(own: ExitCodes): string {
  // Object keys that are numbers come in ascending order.
  const all = Object.entries({ 64: 'the command line is invalid', 70: 'unexpected error', ...own }).filter(
    ([, meaning]) => meaning !== undefined,
  )
  return ['Exit codes:', ...all.map(([code, meaning]) => `${code.padStart(7)}  ${meaning}`)].join('\n')
}

export function exitCodesOfConnecting(own: ExitCodes): string {
  return exitCodes({ ...CONNECTING, ...own })
}

/** Lists the exit codes of a command that changes the members or the leader. */
export function exitCodesOfChanging(own: ExitCodes): string {
  const unavailable = 'no node answered, there is no leader, or another change is in progress'
  return exitCodesOfConnecting({ 69: unavailable, ...own })
}

/** Lists the exit codes of a command that runs another one while it holds something. */
export function exitCodesOfRunning(own: ExitCodes): string {
  return exitCodes({ ...CONNECTING, ...RUNNING, ...own })
}
