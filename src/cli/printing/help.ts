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

/** The meaning of each exit code. `undefined` removes a code from the help. */
type ExitCodes = Readonly<Record<number, string | undefined>>

export function exitCodes(own: ExitCodes): string {
  // Integer keys are enumerated in ascending order, so no sort is needed.
  const all = Object.entries({ 64: 'the command line is invalid', 70: 'unexpected error', ...own }).filter(
    ([, meaning]) => meaning !== undefined,
  )
  return ['Exit codes:', ...all.map(([code, meaning]) => `${code.padStart(7)}  ${meaning}`)].join('\n')
}

export function exitCodesOfConnecting(own: ExitCodes): string {
  return exitCodes({ ...CONNECTING, ...own })
}

export function exitCodesOfChanging(own: ExitCodes): string {
  const unavailable = 'no node answered, there is no leader, or another change is in progress'
  return exitCodesOfConnecting({ 69: unavailable, ...own })
}

export function exitCodesOfRunning(own: ExitCodes): string {
  return exitCodes({ ...CONNECTING, ...RUNNING, ...own })
}
