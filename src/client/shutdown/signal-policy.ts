import { PROGRAM_POLICY, type ShutdownPolicy } from './policy.js'

/** Copies of the client of 0.8.0 know no policies, and exchange these as options of `close()`. So the names must stay. */
export interface SignalTerms {
  /** True if the program listens to the signal too. It may have accepted requests that hold nothing yet, and closes the keeper after them. */
  readonly awaitsProgram: boolean
  /** Removes our listeners of the process. */
  readonly beforeClosed: () => Promise<void>
}

/** The policy of `releaseOnShutdown`. */
export function signalPolicy({ awaitsProgram, beforeClosed }: SignalTerms): ShutdownPolicy {
  return { ...PROGRAM_POLICY, awaitsProgram, beforeClosed }
}
