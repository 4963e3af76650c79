import type { LabelledOutput } from './labelled-output.js'

export interface JobFlags {
  readonly ttl: number
  readonly leaveRunning?: boolean
  readonly awaitsBackground?: boolean
  readonly killAfter?: number
  readonly signalAll?: boolean
  readonly onLost?: string
}

export interface WrappedJob extends JobFlags {
  /** The program and its arguments. Empty if there is no command. */
  readonly command: readonly string[]
  /** Overrides for the user's environment. `undefined` removes a variable. */
  readonly variables?: NodeJS.ProcessEnv
  /**
   * If this is absent, the job shares the wrapper's directory, descriptors and terminal, and also gets
   * signals such as SIGUSR1.
   */
  readonly isolation?: JobIsolation
}

/** The private directory and streams of a job that is one of several. Such a job gets only stop signals. */
export interface JobIsolation {
  readonly directory: string
  readonly input: string
  readonly output: LabelledOutput
}
